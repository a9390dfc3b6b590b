package diagnose

import (
	"maps"
	"slices"
)

// Count is the number of findings with one cause and one severity.
type Count struct {
	Cause, Severity string
	Findings        int
}

// Counts counts findings for each cause and each severity that it can have, in a fixed order. err
// says why the nodes could not be asked, which counts as a failed survey.
func Counts(findings []Finding, err error) (list []Count) {
	found := map[[2]string]int{}
	for _, f := range findings {
		found[[2]string{f.Cause, f.Severity}]++
	}
	if err != nil {
		found[[2]string{causeSurveyFailed.name, Error}]++
	}
	for _, name := range slices.Sorted(maps.Keys(causeTable)) {
		for _, severity := range []string{Error, Warning} {
			n := found[[2]string{name, severity}]
			if s := causeTable[name].severity; n > 0 || s == severity || s == errorOrWarning {
				list = append(list, Count{name, severity, n})
			}
		}
	}
	return list
}
