package python

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/proc"
	"volant/internal/py/pyjson"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// jsonArgsMark is replaced by the arguments in modules that contain it.
var jsonArgsMark = []byte("<<INCLUDE_ANSIBLE_MODULE_JSON_ARGS>>")

// runProcess runs a module that is not new-style Python: its file is copied
// to the staging directory, with the interpreter line replaced when another is
// configured, and started with the path of an arguments file.
func runProcess(ctx context.Context, r *Request, forked func(int), output func(int, []byte)) (Output, error) {
	body, err := os.ReadFile(filepath.Join(r.ExtraDir, filepath.FromSlash(r.File)))
	if err != nil {
		return Output{}, fmt.Errorf("reading the module: %w", err)
	}
	interpreter, body, err := prepare(r, body)
	if err != nil {
		return Output{}, err
	}
	path := filepath.Join(r.TempDir, "AnsiballZ_"+filepath.Base(r.File))
	if err := proc.WriteProgram(path, bytes.NewReader(body)); err != nil {
		return Output{}, fmt.Errorf("writing the module: %w", err)
	}
	argv := []string{path}
	if args, err := argsFile(r); err != nil {
		return Output{}, err
	} else if args != nil {
		file := filepath.Join(r.TempDir, "args")
		if err := os.WriteFile(file, args, 0o600); err != nil {
			return Output{}, fmt.Errorf("writing the module's arguments: %w", err)
		}
		argv = append(argv, file)
	}
	out, _, err := runInShell(ctx, r, interpreter, &command{argv: argv, module: true}, forked, output)
	return out, err
}

// prepare returns the module's interpreter, if it has one, and its file's content.
func prepare(r *Request, body []byte) (string, []byte, error) {
	if r.Style == StyleBinary {
		return "", body, nil
	}
	if r.Style == StyleJSONArgs {
		args, err := pyjson.Encode(r.Args)
		if err != nil {
			return "", nil, fmt.Errorf("encoding module arguments: %w", err)
		}
		body = bytes.ReplaceAll(body, jsonArgsMark, args)
	}
	first, rest, _ := bytes.Cut(body, []byte("\n"))
	line := r.Interpreter
	if line == "" && bytes.HasPrefix(first, []byte("#!")) {
		line = strings.TrimSpace(string(first[2:]))
	}
	if line == "" {
		return "", body, nil
	}
	if bytes.HasPrefix(first, []byte("#!")) {
		body = append([]byte("#!"+line+"\n"), rest...)
	}
	return line, body, nil
}

// argsFile is the content of the arguments file, nil when there is none.
func argsFile(r *Request) ([]byte, error) {
	switch r.Style {
	case StyleWantJSON, StyleBinary:
		b, err := pyjson.Encode(r.Args)
		if err != nil {
			return nil, fmt.Errorf("encoding module arguments: %w", err)
		}
		return b, nil
	case StyleOld:
		var b strings.Builder
		for k, v := range r.Args.All() {
			name, _ := value.Text(k)
			b.WriteString(name + "=" + shlex.Quote(value.Str(v)) + " ")
		}
		return []byte(b.String()), nil
	}
	return nil, nil
}
