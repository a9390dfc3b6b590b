// Package allowed decides which differences from the last release pass make api and make
// compatible. Each has a file that lists them in paragraphs:
//
//	# A comment.
//	> The line of the changelog that tells users what to do.
//	a difference, as the check prints it
//	another one that the same line explains
//
// The quotation may be a part of its line, and may be wrapped. It must stand in the newest section
// of the changelog, and the release must not have that section yet.
package allowed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const changelog = "docs/CHANGELOG.md"

// minWords is the length of the shortest quotation. A shorter one could match by accident.
const minWords = 5

// version matches the heading of a release in the changelog.
var version = regexp.MustCompile(`(?m)^## (\d[\d.]*)`)

// List has the differences that are allowed.
type List []string

// Read reads a file of a checkout, and checks its quotations. The source of the last release is in
// the directory release.
func Read(checkout, file, release string) (List, error) {
	text, errText := os.ReadFile(filepath.Join(checkout, file))
	present, errPresent := os.ReadFile(filepath.Join(checkout, changelog))
	released, errReleased := os.ReadFile(filepath.Join(release, changelog))
	if err := errors.Join(errText, errPresent, errReleased); err != nil {
		return nil, err
	}
	list, err := parse(string(text), unreleased(string(present), string(released)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return list, nil
}

// Check returns an error for each difference that the list lacks, and for each entry that is not
// among the differences.
func (l List) Check(differences []string) (err error) {
	for _, d := range differences {
		if !slices.Contains(l, d) {
			err = errors.Join(err, fmt.Errorf("differs, but is not allowed: %s", d))
		}
	}
	for _, entry := range l {
		if !slices.Contains(differences, entry) {
			err = errors.Join(err, fmt.Errorf("is allowed, but does not differ: %s", entry))
		}
	}
	return err
}

// unreleased returns the newest section of the present changelog, or "" if it has been released.
func unreleased(present, released string) string {
	number, section := newest(present)
	if last, _ := newest(released); number == last {
		return ""
	}
	return section
}

func newest(page string) (number, section string) {
	at := version.FindStringSubmatchIndex(page)
	if at == nil {
		return "", ""
	}
	section, _, _ = strings.Cut(page[at[1]:], "\n## ")
	return page[at[2]:at[3]], section
}

func parse(text, section string) (list List, err error) {
	var quotation []string // its words
	isQuoting := false
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "#"):
		case line == "":
			quotation = nil
		case strings.HasPrefix(line, ">"):
			if !isQuoting {
				quotation = nil
			}
			quotation, isQuoting = append(quotation, strings.Fields(line[1:])...), true
		default:
			if err := checkQuotation(quotation, section); err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
			list, isQuoting = append(list, line), false
		}
	}
	return list, nil
}

func checkQuotation(words []string, section string) error {
	if len(words) < minWords {
		return fmt.Errorf("quote at least %d words of %s above the entry, after >", minWords, changelog)
	}
	quotation := strings.Join(words, " ")
	if !strings.Contains(strings.Join(strings.Fields(section), " "), quotation) {
		return fmt.Errorf("the section of the next release in %s lacks %q", changelog, quotation)
	}
	return nil
}
