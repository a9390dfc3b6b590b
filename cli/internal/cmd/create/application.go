package create

import (
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/types"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/definitions"
)

// application is a program that calls the script. Its files have fixed names, because a machine may
// be called json or my-shop, and a module may not.
type application struct {
	language  string   // the name of its flag, and of its directory of templates
	templates []string // in these, CLASS stands for the class of the typed client
	client    string   // the file of the typed client
	generate  func(definitions.Script) string
}

var applications = []application{
	{"python", []string{"app.py", "test_app.py", ".gitignore"}, "client.py", types.Python},
	{"typescript", []string{
		"app.ts", "main.ts", "app.test.ts", "node.d.ts", "package.json", "tsconfig.json", ".gitignore",
	}, "client.ts", types.TypeScript},
}

// files returns the typed client of a script, and the files of the program.
func (a *application) files(script file) ([]file, error) {
	src := scripting.Source{Name: script.path, Text: []byte(script.text)}
	typed, err := types.Load(src, scripting.NewestLanguage)
	if err != nil {
		return nil, err
	}
	fill := strings.NewReplacer("NAME", typed.Name, "CLASS", types.Class(typed))
	files, err := render(fill, a.language, a.templates...)
	return append([]file{{a.client, a.generate(typed)}}, files...), err
}
