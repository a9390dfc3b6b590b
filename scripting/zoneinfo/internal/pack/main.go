// Pack writes the zones of a directory to standard output, in the form that the program embeds.
//
// Version 1 of the library time has 2025c, as Go distributes it. Version 2 has 2026f, from Debian's
// tzdata_2026f-0+deb12u1_all.deb, whose SHA-256 is
// 3254eb870c8a949518214805aee5e4276af7699988ea8b9a3a583cd0f1eab31c. These commands make that file
// again, and compare an installed directory with zdump:
//
//	dpkg -x tzdata_2026f-0+deb12u1_all.deb /tmp/tzdata
//	go run ./scripting/zoneinfo/internal/pack /tmp/tzdata/usr/share/zoneinfo >/tmp/2026f.bin
//	cmp /tmp/2026f.bin scripting/internal/libraries/zonerules-2026f.bin
//	go test ./scripting/zoneinfo -v -run Zdump -zoneinfo /tmp/tzdata/usr/share/zoneinfo
package main

import (
	"log"
	"os"

	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/zoneinfo"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: pack DIR")
	}
	if err := pack(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func pack(dir string) error {
	source, err := zoneinfo.Open(dir)
	if err != nil {
		return err
	}
	command, err := source.EncodeUpdate(false)
	if err != nil {
		return err
	}
	r := value.NewReader(command)
	r.Array()
	r.Text() // the name of the command
	r.Text() // the release
	packed, _ := r.Text()
	_, err = os.Stdout.Write(packed)
	return err
}
