package python

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

var (
	//go:embed launch.py
	launchSource string
	//go:embed release.py
	releaseSource string
	//go:embed bound.py
	boundSource string
	//go:embed hide.py
	hideSource string
)

// hideRequest is hide.py and the secrets that it is called with.
type hideRequest struct {
	Source     string   `json:"source"`
	Secrets    []string `json:"secrets"`
	Registered []string `json:"registered"`
	Censor     bool     `json:"censor"`
}

// hideOf returns nil for a request with nothing to hide.
func hideOf(r *Request) *hideRequest {
	if len(r.Secrets)+len(r.Registered) == 0 && !r.Censor {
		return nil
	}
	return &hideRequest{Source: hideSource, Secrets: r.Secrets, Registered: r.Registered, Censor: r.Censor}
}

// launchRequest is what launch.py reads.
type launchRequest struct {
	Path    rawStr       `json:"path"`
	FQN     string       `json:"fqn"`
	Base    rawStr       `json:"base"`
	Extra   rawStr       `json:"extra"`
	Tmpdir  rawStr       `json:"tmpdir"`
	Args    string       `json:"args"`
	Memory  int64        `json:"memory"`
	NoFile  int64        `json:"nofile"`
	Logged  bool         `json:"logged"`
	Hide    *hideRequest `json:"hide"`
	Release string       `json:"release"`
	Bound   string       `json:"bound"`
	Agent   int          `json:"agent"`

	Profile    string         `json:"profile"`
	Extensions string         `json:"extensions"`
	Replay     *replayRequest `json:"replay,omitempty"`
}

// launch runs a new-style Python module in a new interpreter, which reads it from standard input as
// with ansible-core's pipelining.
func launch(ctx context.Context, r *Request, forked func(int), output func(int, []byte)) (Output, error) {
	program, err := launchProgram(r)
	if err != nil {
		return Output{}, err
	}
	out, unread, err := runInShell(ctx, r, r.Interpreter, &command{argv: []string{"-"}, input: program, module: true}, forked, output)
	if err == nil && unread && out.RC == 0 && !bytes.Contains(out.Stdout, []byte("{")) {
		// The wrapper gave Python another standard input, so the module has not run.
		out, unread, err = runInShell(ctx, r, r.Interpreter, &command{argv: []string{"/dev/fd/3"}, third: program, module: true}, forked, output)
	}
	out.NoInterpreter = unread && out.RC == 127
	return out, err
}

// launchProgram returns launch.py with the call that runs r.
func launchProgram(r *Request) ([]byte, error) {
	args, err := moduleArgs(r.Args)
	if err != nil {
		return nil, fmt.Errorf("encoding module arguments: %w", err)
	}
	req, err := json.Marshal(launchRequest{
		Path: rawStr(filepath.Join(r.ExtraDir, r.File)), FQN: r.FQN, Base: rawStr(r.BaseDir), Extra: rawStr(r.ExtraDir), Tmpdir: rawStr(r.TempDir),
		Args: string(args), Memory: r.MaxMemory, NoFile: max(r.MaxFiles, 0), Logged: r.Logged, Hide: hideOf(r), Release: releaseSource, Agent: os.Getpid(),
		Profile: r.profile(), Extensions: cmp.Or(r.Extensions, "{}"), Replay: r.replay, Bound: boundSource,
	})
	if err != nil {
		return nil, fmt.Errorf("encoding module arguments: %w", err)
	}
	var archive []byte
	if path, simple := r.program(); !r.NewProcess || !r.Launch.Plain() || !simple || !isCPython(path) {
		if archive, err = pack(r.ExtraDir, r.BaseDir); err != nil {
			return nil, fmt.Errorf("packing the module: %w", err)
		}
	}
	program := base64.StdEncoding.AppendEncode([]byte(launchSource+"main(b'"), req)
	program = base64.StdEncoding.AppendEncode(append(program, "', b'"...), archive)
	return append(program, "')\n"...), nil
}

// pack returns a ZIP file of the directories' files. Of two with the same name it has the first.
func pack(dirs ...string) ([]byte, error) {
	var buf bytes.Buffer
	archive := zip.NewWriter(&buf)
	packed := map[string]bool{"./": true}
	for _, dir := range dirs {
		files := os.DirFS(dir)
		err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			var content []byte
			switch {
			case d.Name() == "__pycache__":
				return fs.SkipDir
			case d.IsDir():
				name += "/"
			default:
				if content, err = fs.ReadFile(files, name); err != nil {
					return err
				}
			}
			if packed[name] {
				return nil
			}
			packed[name] = true
			w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
			if err == nil {
				_, err = w.Write(content)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return buf.Bytes(), err
}
