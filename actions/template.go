package actions

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// templateOnly are the options that the copy behind template does not take.
var templateOnly = []string{
	"newline_sequence", "block_start_string", "block_end_string", "variable_start_string", "variable_end_string",
	"comment_start_string", "comment_end_string", "trim_blocks", "lstrip_blocks", "output_encoding",
}

// template renders a controller file and copies the result.
func template(ctx context.Context, r *Run) (Result, error) {
	opt, err := templateOptions(r.Args)
	if err != nil {
		return nil, err
	}
	src, hasSrc, srcErr := textOption(r.Args, "src")
	dest, hasDest, destErr := textOption(r.Args, "dest")
	if err := cmp.Or(srcErr, destErr, Sendable("ansible.legacy.copy", r.Args)); err != nil {
		return nil, err
	}
	switch {
	case r.Args.Lookup("state") != nil:
		return nil, Fail("'state' cannot be specified on a template")
	case !hasSrc || !hasDest:
		return nil, Fail("src and dest are required")
	case opt.NewlineSequence != "\n" && opt.NewlineSequence != "\r" && opt.NewlineSequence != "\r\n":
		return nil, Fail("newline_sequence needs to be one of: \n, \r or \r\n")
	}
	if err := r.refuse("src", src); err != nil {
		return nil, err
	}
	found, err := r.Controller.Find("templates", src)
	if err != nil && r.Behavior.Has(compat.TemplateReturnsMissingSource) {
		return value.DictOf("failed", true, "msg", err.Error(), "changed", false), nil
	}
	if err != nil {
		return nil, &Failure{Msg: err.Error(), During: true}
	}
	info, err := os.Stat(found)
	if err != nil {
		return nil, Fail("reading template: %v", err)
	}
	text, err := r.Controller.TemplateFile(found, src, dest, opt)
	if err != nil {
		return nil, err
	}
	args := without(r.Args, templateOnly...)
	switch mode, _ := args.Str("mode"); {
	case mode == "preserve":
		args.Set("mode", octal(uint32(info.Mode().Perm())))
	case !args.Has("mode"):
		args.Set("mode", nil)
	}
	args.Set("follow", option(r.Args, "follow", false))
	source := r.Controller.Content(text)
	// ansible-core copies a temporary file, and shows its name.
	source.Path = LocalTmp(r.TmpDir) + "/" + path.Base(found)
	args.Set("src", source.Path)
	args.Set("dest", dest)
	source.Mode = uint32(info.Mode().Perm())
	task := *r.Task
	task.Args = args
	c := &copier{Run: &Run{Task: &task, Host: r.Host, Controller: r.Controller}, args: args, dest: dest}
	call := value.DictOf("copy_args", args.Clone(), "name", path.Base(found))
	res, err := c.copySource(ctx, opened(source), path.Base(found))
	if host, ok := r.Host.(ExecutorHost); ok && errors.Is(err, ErrAgentless) { // rendering again would repeat the lookups
		call.Set("content", base64.StdEncoding.EncodeToString([]byte(text)))
		return host.CallExecutor(ctx, call)
	}
	return res, err
}

// LocalTmp is the name a diff shows for what a task made of controller files:
// that of the temporary file or directory ansible-core would have made.
// dir is the setting local_tmp. Nothing is written here.
func LocalTmp(dir string) string {
	dir = cmp.Or(dir, "/root/.ansible/tmp") // no file has this name anyway
	return fmt.Sprintf("%s/ansible-local-%d%s/tmp%s", dir, os.Getpid(), randomText(), randomText())
}

// steadyText is like randomText, but the same for the same text: a request that it is part
// of can be known before it is made.
func steadyText(text string) string {
	sum := sha256.Sum256([]byte(text))
	b := make([]byte, 8)
	for i := range b {
		b[i] = tempLetters[int(sum[i])%len(tempLetters)]
	}
	return string(b)
}

// tempLetters are those of the names that Python's tempfile makes.
const tempLetters = "abcdefghijklmnopqrstuvwxyz0123456789_"

// randomText is eight letters as Python's tempfile chooses them.
func randomText() string {
	b := make([]byte, 8)
	for i := range b {
		b[i] = tempLetters[rand.IntN(len(tempLetters))]
	}
	return string(b)
}

func templateOptions(args *value.Dict) (TemplateOptions, error) {
	opt := TemplateOptions{NewlineSequence: "\n", TrimBlocks: true, OutputEncoding: "utf-8"}
	for name, field := range map[string]*string{
		"newline_sequence":   &opt.NewlineSequence,
		"block_start_string": &opt.BlockStart, "block_end_string": &opt.BlockEnd,
		"variable_start_string": &opt.VariableStart, "variable_end_string": &opt.VariableEnd,
		"comment_start_string": &opt.CommentStart, "comment_end_string": &opt.CommentEnd,
		"output_encoding": &opt.OutputEncoding,
	} {
		text, ok, err := textOption(args, name)
		if err != nil {
			return opt, err
		}
		if ok {
			*field = text
		}
	}
	switch opt.NewlineSequence {
	case `\n`:
		opt.NewlineSequence = "\n"
	case `\r`:
		opt.NewlineSequence = "\r"
	case `\r\n`:
		opt.NewlineSequence = "\r\n"
	}
	if opt.OutputEncoding == "" {
		opt.OutputEncoding = "utf-8"
	}
	opt.TrimBlocks = option(args, "trim_blocks", true)
	opt.LstripBlocks = option(args, "lstrip_blocks", false)
	return opt, nil
}

// textOption returns an option as text. Numbers and booleans are converted.
func textOption(args *value.Dict, name string) (text string, given bool, err error) {
	v := args.Lookup(name)
	switch v.(type) {
	case nil:
		return "", false, nil
	case string, *value.Template, bool, int64, float64:
		return value.Str(v), true, nil
	}
	return "", false, fmt.Errorf("Invalid value provided for 'string': %s", value.Repr(v)) //nolint:staticcheck // ansible-core's text
}
