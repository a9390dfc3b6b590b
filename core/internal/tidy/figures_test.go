package tidy

import (
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

const (
	// figuresFile says which constant each figure of the manual states. Its head gives the syntax.
	figuresFile = "core/internal/tidy/testdata/figures.txt"
	// limitsPage must have no row that figuresFile lacks.
	limitsPage = "docs/reference/limits.md"
	// aboutMargin is how far a figure that begins with "about" may be from its constant.
	aboutMargin = 0.05
)

// factors has the values of the words in a figure. Sizes are in bytes, and times in nanoseconds.
var factors = map[string]float64{
	"a": 1, "an": 1, "one": 1, "two": 2, "three": 3, "five": 5, "ten": 10, "million": 1e6,
	"%": 0.01, "quarter": 1.0 / 4, "fifth": 1.0 / 5,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30,
	"ms": 1e6, "s": 1e9, "second": 1e9, "min": 60e9, "minute": 60e9, "m": 60e9,
	"h": 3600e9, "hour": 3600e9, "day": 24 * 3600e9, "year": 365 * 24 * 3600e9,
}

// The syntax of a figure, such as 1,024, 2^53, 3/4, 30s, an hour or 6 MiB less 1 KiB.
const (
	digitsSyntax = `\d+(?:[,./^]\d+)*`
	unitSyntax   = `(?:%|(?:[kmg]ib|million|quarter|fifth|ms|min|[smh]|` +
		`(?:second|minute|hour|day|year)s?)\b)`
	termSyntax = `(?:(?:` + digitsSyntax + `|(?:one|two|three|five|ten)\b)(?: *` + unitSyntax +
		`)?|an? ` + unitSyntax + `|quarter)`
	figureSyntax = `\b(?:about )?` + termSyntax + `(?: (?:\+|less) ` + termSyntax + `)?`
)

var (
	figure      = regexp.MustCompile(`(?i)` + figureSyntax)
	figurePart  = regexp.MustCompile(digitsSyntax + `|[a-z]+|[%+]`)
	placeholder = regexp.MustCompile(`\{([^{}]+)\}`)
	markup      = regexp.MustCompile("\\]\\([^()\\s]+\\)|[`\\[]|\\*\\*")
	softBreak   = regexp.MustCompile(`([^\n|])\n([^\n|#-]|-\S)`)
)

// TestManualStatesTheConstants compares the limits and defaults in the manual with the code.
func TestManualStatesTheConstants(t *testing.T) {
	packages, err := module()
	if err != nil {
		t.Fatal(err)
	}
	a := newAudit(os.DirFS(root), constantsOf(packages))
	for _, problem := range a.run() {
		t.Error(problem)
	}
	t.Logf("%d figures on %d pages", a.figures, len(a.pages))
}

// audit is one comparison of figuresFile with the pages and the code.
type audit struct {
	files     fs.FS
	constants constantTable
	pages     map[string]*page
	figures   int // that were compared
	problems  []string
}

// page is a page of the manual without markup.
type page struct {
	path  string
	lines string       // with the line breaks of the file
	text  string       // lines, but with each paragraph on one line
	held  map[int]bool // the offsets at which a phrase or one of its figures was found
}

func newAudit(files fs.FS, c constantTable) *audit {
	return &audit{files: files, constants: c, pages: map[string]*page{}}
}

// run returns all problems.
func (a *audit) run() []string {
	list, err := fs.ReadFile(a.files, figuresFile)
	if err != nil {
		return []string{err.Error()}
	}
	current := &page{}
	for i, line := range strings.Split(string(list), "\n") {
		var err error
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "", "#":
		case "let":
			err = a.define(rest)
		case "##":
			current, err = a.open(rest)
		default:
			err = a.compare(current, line)
		}
		if err != nil {
			a.problems = append(a.problems, fmt.Sprintf("%s:%d: %v", figuresFile, i+1, err))
		}
	}
	if p := a.pages[limitsPage]; p != nil {
		return append(a.problems, p.unheldRows()...)
	}
	return append(a.problems, figuresFile+" lacks "+limitsPage)
}

// define adds a constant for a number that has no name in Go. The line is NAME FILE PATTERN.
func (a *audit) define(line string) error {
	name, rest, _ := strings.Cut(line, " ")
	path, pattern, _ := strings.Cut(rest, " ")
	source, err := fs.ReadFile(a.files, path)
	if err != nil {
		return err
	}
	search, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	found := search.FindAllSubmatch(source, -1)
	if len(found) != 1 || len(found[0]) != 2 {
		return fmt.Errorf("%s has %d matches of %s, want 1 with one group", path, len(found), pattern)
	}
	number := string(found[0][1])
	value, err := a.constants.evaluate(number)
	if number != "" && figure.FindString(number) == number { // it may have a unit, as in 1h
		value, err = valueOfFigure(number), nil
	}
	if err != nil {
		return err
	}
	literal := &ast.BasicLit{Kind: token.FLOAT, Value: strconv.FormatFloat(value, 'f', -1, 64)}
	a.constants[name] = append(a.constants[name], declaration{value: literal})
	return nil
}

func (a *audit) open(path string) (*page, error) {
	content, err := fs.ReadFile(a.files, path)
	lines := markup.ReplaceAllString(string(content), "")
	a.pages[path] = &page{path, lines, softBreak.ReplaceAllString(lines, "$1 $2"), map[int]bool{}}
	return a.pages[path], err
}

// compare checks the figures at each place where the page has the phrase.
func (a *audit) compare(p *page, phrase string) error {
	places := patternOf(phrase).FindAllStringSubmatchIndex(p.text, -1)
	if places == nil {
		return fmt.Errorf("%s lacks the phrase %q; if it was reworded, change this line", p.path, phrase)
	}
	for _, at := range places {
		p.held[at[0]] = true
	}
	for i, found := range placeholder.FindAllStringSubmatch(phrase, -1) {
		want, err := a.constants.evaluate(found[1])
		if err != nil {
			return err
		}
		for _, at := range places {
			lo, hi := at[2*i+2], at[2*i+3]
			a.figures++
			p.held[lo] = true
			if got := p.text[lo:hi]; !states(got, want) {
				a.problems = append(a.problems, fmt.Sprintf("%s: %q states %s, but %s is %s",
					p.position(lo), p.text[at[0]:at[1]], got, found[1], formatLike(got, want)))
			}
		}
	}
	return nil
}

// patternOf returns the pattern for a phrase, with a group for each placeholder.
func patternOf(phrase string) *regexp.Regexp {
	wildcards := strings.NewReplacer(
		" … ", `[^|\n]*?`, " ⋯ ", `[^\n]*`, ` \$`, ` \|\n`, " ", " +")
	words := placeholder.Split(phrase, -1)
	for i := range words {
		words[i] = wildcards.Replace(regexp.QuoteMeta(words[i]))
	}
	return regexp.MustCompile("(?i)" + strings.Join(words, "("+figureSyntax+")"))
}

func (p *page) position(offset int) string {
	return fmt.Sprintf("%s:%d", p.path, 1+strings.Count(p.lines[:offset], "\n"))
}

// unheldRows reports each row of a table of limits that no phrase has matched, and each figure in
// a limit that was not compared.
func (p *page) unheldRows() (problems []string) {
	isLimit, end := false, 0
	for row := range strings.Lines(p.text) {
		start := end
		end += len(row)
		if isHead := strings.HasPrefix(row, "| what | limit |"); isHead || row[0] != '|' {
			isLimit = isHead
			continue
		}
		if !isLimit || strings.HasPrefix(row, "|-") {
			continue
		}
		cells := strings.Split(row, "|")
		isHeld := false
		for offset := start; offset < end; offset++ {
			isHeld = isHeld || p.held[offset]
		}
		limitAt := start + len(cells[1]) + len("||")
		for _, at := range figure.FindAllStringIndex(cells[2], -1) {
			isRate := strings.HasPrefix(cells[2][at[0]:], "a ") // as in 278 keys a second
			isHeld = isHeld && (isRate || p.held[limitAt+at[0]])
		}
		if !isHeld {
			problems = append(problems, fmt.Sprintf("%s: the limit of %q needs a line in %s",
				p.position(start), strings.TrimSpace(cells[1]), figuresFile))
		}
	}
	return problems
}

// states reports whether a figure stands for a value.
func states(figure string, value float64) bool {
	margin := 1e-12 // for rounding
	if strings.HasPrefix(strings.ToLower(figure), "about ") {
		margin = aboutMargin
	}
	return math.Abs(valueOfFigure(figure)-value) <= margin*value
}

// valueOfFigure returns the number that a figure stands for.
func valueOfFigure(figure string) float64 {
	sum, product := 0.0, 1.0
	for _, part := range figurePart.FindAllString(strings.ToLower(figure), -1) {
		switch part {
		case "about":
		case "+":
			sum, product = sum+product, 1
		case "less":
			sum, product = sum+product, -1
		default:
			product *= valueOfPart(part)
		}
	}
	return sum + product
}

// valueOfPart returns the value of a word or number in a figure, or NaN, which equals nothing.
func valueOfPart(part string) float64 {
	for _, word := range []string{part, strings.TrimSuffix(part, "s")} {
		if factor, ok := factors[word]; ok {
			return factor
		}
	}
	if a, b, ok := strings.Cut(part, "/"); ok {
		return valueOfPart(a) / valueOfPart(b)
	}
	if a, b, ok := strings.Cut(part, "^"); ok {
		return math.Pow(valueOfPart(a), valueOfPart(b))
	}
	if n, err := strconv.ParseFloat(strings.ReplaceAll(part, ",", ""), 64); err == nil {
		return n
	}
	return math.NaN()
}

// formatLike formats a value in the unit with which a figure ends.
func formatLike(figure string, value float64) string {
	unit := strings.TrimLeft(figure[strings.LastIndex(figure, " ")+1:], "0123456789,./^")
	if factor := valueOfPart(strings.ToLower(unit)); factor > 1e3 {
		return strconv.FormatFloat(value/factor, 'f', -1, 64) + " " + unit
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

func TestValueOfFigure(t *testing.T) {
	for text, want := range map[string]float64{
		"1,024": 1024, "2^53": 1 << 53, "3/4": 0.75, "90 %": 0.9, "50 million": 50e6, "3.8": 3.8,
		"30s": 30e9, "100 ms": 100e6, "An hour": 3600e9, "two minutes": 120e9, "a quarter": 0.25,
		"4 MiB + 64 KiB": 4<<20 + 64<<10, "6 MiB less 1 KiB": 6<<20 - 1<<10, "about 1,200": 1250,
	} {
		if got := figure.FindString("at most " + text + " steps"); got != text || !states(got, want) {
			t.Errorf("%s: found %q with the value %v, want %v", text, got, valueOfFigure(got), want)
		}
		if states(text, want*1.06) {
			t.Errorf("%s also states %v", text, want*1.06)
		}
	}
}

// TestAuditReports proves each problem on a module of one package, one script and one page.
func TestAuditReports(t *testing.T) {
	const (
		code   = "package x\nconst (\nmaxBytes = unit * 9 / 2\nunit = int64(1<<10) + 1\n)"
		manual = "A [page](a.md) has\n`500` keys.\n\n" +
			"| what | limit |\n|---|---|\n| a row | 4 KiB + 516 |\n"
		list = "let keys x.lua KEYS = (\\d+)\n## " + limitsPage + "\npage has {keys}\n" +
			"row | {x.maxBytes}\n"
	)
	for _, c := range []struct{ old, changed, want string }{
		{"", "", ""},
		{"KEYS = 500", "KEYS = 600", `limits.md:2: "page has 500" states 500, but keys is 600`},
		{"unit * 9 / 2", "8 << 10", "limits.md:6: \"row | 4 KiB + 516\" states"},
		{"keys.", "keys. Such a page has 5.", "states 5, but keys is 500"},
		{") has", ") holds", `figures.txt:3: ` + limitsPage + ` lacks the phrase "page has {keys}"`},
		{"maxBytes =", "mostBytes =", "figures.txt:4: 0 constants have the name x.maxBytes"},
		{"KEYS = 500", "", "figures.txt:1: x.lua has 0 matches"},
		{"516 |\n", "516 |\n| a new row | none |\n", `limits.md:7: the limit of "a new row" needs`},
		{"516 |\n", "516, and 2 s |\n", `limits.md:6: the limit of "a row" needs`},
	} {
		change := func(text string) string { return strings.Replace(text, c.old, c.changed, 1) }
		got := newAudit(fstest.MapFS{
			figuresFile: {Data: []byte(list)}, limitsPage: {Data: []byte(change(manual))},
			"x.lua": {Data: []byte(change("local KEYS = 500"))},
		}, constantsOf([]*Package{snippet(t, "core/x/x.go", change(code))})).run()
		isReported := slices.ContainsFunc(got, func(p string) bool { return strings.Contains(p, c.want) })
		if isReported != (c.want != "") {
			t.Errorf("with %q for %q: got %q, want %q", c.changed, c.old, got, c.want)
		}
	}
}
