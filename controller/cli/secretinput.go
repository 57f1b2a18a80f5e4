package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/source"
)

// maxSecretInput bounds a file of _SECRETS_INPUT_FILES.
const maxSecretInput = 64 << 20

// RegisterInputSecrets registers the secrets in the files of _SECRETS_INPUT_FILES, which tools such as
// ansible-runner provide.
func (p *Session) RegisterInputSecrets(ctx context.Context) error {
	for _, path := range p.Config.Strings("_SECRETS_INPUT_FILES") {
		data, err := p.readSecretInput(ctx, path)
		if err != nil {
			return err
		}
		v, err := yaml.Load(data, yaml.Options{File: path, Redacted: true})
		if err != nil {
			return err
		}
		texts, err := inputSecrets(v)
		if err != nil {
			return &usererr.Error{Msg: fmt.Sprintf("Secrets input file %s %s.", value.Repr(path), err)}
		}
		p.Masker.Register(texts...)
	}
	return nil
}

// readSecretInput returns the content of a file, or its output if it is executable.
func (p *Session) readSecretInput(ctx context.Context, path string) ([]byte, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
		return source.Read(ctx.Done(), path, maxSecretInput)
	}
	cmd := exec.CommandContext(ctx, path)
	cmd.Stdin, cmd.Stderr = p.Stdin, p.Stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, &usererr.Error{
			Msg: fmt.Sprintf("Could not run secrets input file %s.", value.Repr(path)), Cause: err, Help: "If it is not a program, remove its executable bit.",
		}
	}
	data, err := io.ReadAll(io.LimitReader(out, maxSecretInput+1))
	_ = out.Close() // ends a program that writes more
	failed := cmd.Wait()
	switch {
	case len(data) > maxSecretInput:
		return nil, &usererr.Error{Msg: fmt.Sprintf("Secrets input file %s printed more than 64 MiB.", value.Repr(path))}
	case failed != nil:
		return nil, &usererr.Error{Msg: fmt.Sprintf("Secrets input file %s returned non-zero exit status %d.", value.Repr(path), cmd.ProcessState.ExitCode())}
	}
	return data, err
}

// inputSecrets returns the secrets of a parsed file. An error completes a sentence about the file, and never
// contains a secret.
func inputSecrets(v any) ([]string, error) {
	doc, ok := v.(*value.Dict)
	if !ok {
		return nil, fmt.Errorf("must contain a mapping, not a %s", value.TypeName(v))
	}
	if version := doc.Lookup("version"); version == true || !value.Equal(version, int64(1)) {
		return nil, fmt.Errorf("has an unsupported version %s; supported versions are: 1", value.Repr(version))
	}
	list, ok := doc.Lookup("secrets").(*value.List)
	if !ok {
		return nil, errors.New("must contain a 'secrets' list")
	}
	texts := make([]string, list.Len())
	for i, item := range list.Items {
		if texts[i], ok = value.Text(item); !ok {
			return nil, fmt.Errorf("entry secrets[%d] must be a string, not a %s", i, value.TypeName(item))
		}
	}
	return texts, nil
}
