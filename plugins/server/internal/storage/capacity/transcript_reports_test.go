package capacity_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// The flags of a report and of its records, and where its parts begin. The guard draws the format.
const (
	flagShort, flagTwice, flagNoInodes = 1, 2, 128
	flagOrder, flagSet                 = 1, 2

	memoryAt, countAt, recordsAt = 34, 66, 70
)

// report is what a node that runs no guard sends.
type report struct {
	head    []byte // up to countAt; nil: it has plenty of everything
	records map[recordKey][]byte

	format, length, term int64 // zero: as it should be
}

type recordKey struct {
	group   core.GroupID
	isOrder bool
}

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(n))
	}
	return dst
}

func flagIf(isSet bool, flag byte) byte {
	if isSet {
		return flag
	}
	return 0
}

// retype changes what some nodes send, and sends it.
func (c *cluster) retype(ids []core.NodeID, change func(*report)) {
	for _, id := range ids {
		r := cmp.Or(c.typed[id], &report{records: map[recordKey][]byte{}})
		change(r)
		c.typed[id] = r
		c.sendTyped(id)
	}
}

func (c *cluster) report(s *step) {
	ids := s.nodes(s.word())
	if s.has("none") {
		for _, id := range ids {
			delete(c.typed, id)
		}
		return
	}
	var size, files, reserve, limit, used, peak, format, length, term int64
	free, leaders, inodes, isShort, isTwice := int64(1<<60), int64(1), int64(1), false, false
	if s.options["free"] != "" {
		size, isShort = 64*mib, true
	}
	if s.options["used"] != "" {
		limit = gib
	}
	s.read(map[string]any{
		"free": &free, "disk": &size, "files": &files, "short": &isShort, "twice": &isTwice,
		"inodes": &inodes, "memory": &limit, "used": &used, "peak": &peak, "leaders": &leaders,
		"format": &format, "length": &length, "term": &term, "reserve": &reserve,
	})
	flags := flagIf(isShort, flagShort) | flagIf(isTwice, flagTwice)
	flags |= flagIf(inodes == 0, flagNoInodes)
	head := appendNumbers([]byte{2, flags}, free, size, cmp.Or(reserve, min(size/8, 512*mib)), files)
	head = appendNumbers(head, limit, used, cmp.Or(peak, used), leaders)
	c.retype(ids, func(r *report) { r.head, r.format, r.length, r.term = head, format, length, term })
}

func (c *cluster) claim(s *step) {
	ids, g := s.nodes(s.word()), c.group(s.word())
	c.setRecord(s, ids, recordKey{g, false}, "stalled", "catching-up")
}

func (c *cluster) order(s *step) {
	ids, g := s.nodes(s.word()), c.group(s.word())
	var since, applied, peak, memory, snapshot, size int64
	s.read(map[string]any{
		"since": &since, "applied": &applied, "peak": &peak, "memory": &memory, "snapshot": &snapshot,
		"size": &size,
	})
	c.setRecord(s, ids, recordKey{g, true}, "excluded", "counted",
		since, applied, cmp.Or(peak, memory), memory, snapshot, size)
}

// setRecord sets a claim or an order, whose flag is chosen by one of two words.
func (c *cluster) setRecord(
	s *step, ids []core.NodeID, key recordKey, set, unset string, numbers ...int64,
) {
	word := s.word()
	if word != set && word != unset && word != "none" {
		s.fail("got %s, want %s, %s or none", word, set, unset)
	}
	record := []byte{flagIf(key.isOrder, flagOrder) | flagIf(word == set, flagSet)}
	record = appendNumbers(appendNumbers(record, int64(key.group)), numbers...)
	c.retype(ids, func(r *report) {
		r.records[key] = record
		if word == "none" {
			delete(r.records, key)
		}
	})
}

// sendTyped sends the report of a node that runs no guard to all that do.
func (c *cluster) sendTyped(from core.NodeID) {
	r := c.typed[from]
	data := slices.Clone(r.head)
	if data == nil {
		data = appendNumbers([]byte{2, 0}, 1<<60, 0, 0, 0, 0, 0, 0, 1)
	}
	if len(r.records) > 0 {
		data = binary.LittleEndian.AppendUint32(data, uint32(len(r.records)))
		data[0] = 3
	}
	for _, name := range c.names {
		data = append(data, r.records[recordKey{c.group(name), false}]...)
		data = append(data, r.records[recordKey{c.group(name), true}]...)
	}
	data[0] = cmp.Or(byte(r.format), data[0])
	for _, to := range sortedKeys(c.nodes) {
		c.deliver(core.Message{
			Kind: core.MsgReadIndexReply, Group: core.DefaultGroup, From: from, To: to, Reject: true,
			Term: core.Term(r.term), Data: data[:min(cmp.Or(int(r.length), len(data)), len(data))],
		})
	}
}

// numberAt returns the number with an index among those that begin data.
func numberAt(data []byte, i int) int64 { return int64(binary.LittleEndian.Uint64(data[8*i:])) }

// noteReports records what the node has sent in this round.
func (n *node) noteReports(sent []core.Message) {
	var all []core.NodeID
	for _, m := range sent {
		all = append(all, m.To)
	}
	for _, m := range sent {
		version := byte(2)
		if len(m.Data) > countAt {
			version = 3
			n.noteRecords(m.To, m.Data)
		}
		if m.Kind != core.MsgReadIndexReply || m.Group != core.DefaultGroup || m.From != n.id ||
			m.Term != 0 || !m.Reject || m.Data[0] != version || len(m.Data) == recordsAt ||
			!slices.Equal(m.Data[1:countAt], sent[0].Data[1:countAt]) {
			n.tell("log", fmt.Sprint("sends a malformed report: ", m))
		}
	}
	if len(sent) > 0 && n.cluster.isShown["reports"] {
		text := "reports to " + joined(all) + describeHead(sent[0].Data)
		n.note(true, "reports", text, "sends no reports")
	}
}

func describeHead(data []byte) string {
	disk := func(i int) string { return inUnits(numberAt(data[2:], i)) }
	memory := func(i int) string { return inUnits(numberAt(data[memoryAt:], i)) }
	text := " free=" + disk(0)
	if disk(1) != "0" {
		text += fmt.Sprintf(" disk=%s reserve=%s files=%s", disk(1), disk(2), disk(3))
	}
	for i, word := range []string{" short", " twice", " inodes=0"} {
		if data[1]&[]byte{flagShort, flagTwice, flagNoInodes}[i] != 0 {
			text += word
		}
	}
	if memory(0) != "0" {
		text += fmt.Sprintf(" memory=%s used=%s peak=%s leaders=%s",
			memory(0), memory(1), memory(2), memory(3))
	}
	return text
}

// noteRecords records the claims and the orders in a report.
func (n *node) noteRecords(to core.NodeID, data []byte) {
	count := binary.LittleEndian.Uint32(data[countAt:])
	for data = data[recordsAt:]; count > 0; count-- {
		isOrder, isSet, numbers := data[0]&flagOrder != 0, data[0]&flagSet != 0, data[1:]
		name := n.cluster.name(core.GroupID(numberAt(numbers, 0)))
		if !isOrder {
			text := map[bool]string{true: " is stalled", false: " is catching up"}[isSet]
			if end := "claims nothing for " + name; n.facts[end].text != "claims that "+name+text {
				n.note(true, "orders", "claims that "+name+text, end)
			}
			data = numbers[8:]
			continue
		}
		size := func(i int) string { return inUnits(numberAt(numbers, i)) }
		text := fmt.Sprintf("orders %d: %s %s applied=%d since=%d peak=%s memory=%s snapshot=%s size=%s",
			to, name, map[bool]string{true: "excluded", false: "counted"}[isSet], numberAt(numbers, 2),
			numberAt(numbers, 1), size(3), size(4), size(5), size(6))
		n.note(true, "orders", text, fmt.Sprintf("orders %d nothing for %s", to, name))
		data = numbers[7*8:]
	}
	if len(data) > 0 {
		n.tell("log", "sends a report with bytes after its records")
	}
}
