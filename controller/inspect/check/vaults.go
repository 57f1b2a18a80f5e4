package check

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"volant/controller/engine/run"
	"volant/controller/project/lang/vault"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// hiddenProblem stands for the problems that only the content of a vault shows.
const hiddenProblem = "A problem depends on the content of a vault, so it is not shown. A run reports it."

// Project checks the project of a loader, which must have loaded its vault secrets. Afterward the
// project can no longer decrypt.
//
// A secret can reach a message in many ways, such as through a template in the name of an import.
// So a project with a vault password is checked twice. The report comes from a check that sees no
// content of a vault. The check with the content only removes false findings and sets the verdict.
func Project(ctx context.Context, loader *callbacks.Loader, in Input) (*Report, error) {
	p := loader.Project
	met := &vaults{keys: p.Vault, readable: map[value.Pos]bool{}}
	p.Files.Seen = met.note
	if len(p.Vault.Secrets()) == 0 {
		return checkOnce(ctx, loader, in, met)
	}

	closeVaults := silence(p)
	full, err := checkOnce(ctx, loader, in, met)
	closeVaults()
	if err != nil {
		return nil, err
	}

	in.ExtraVars = slices.DeleteFunc(slices.Clone(in.ExtraVars), func(option string) bool {
		name, isFile := strings.CutPrefix(option, "@")
		return isFile && !isRegularFile(p.Absolute(name)) // a pipe can be read only once
	})
	public, err := checkOnce(ctx, loader, in, met)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil { // for example, all playbooks are encrypted
		public = newReport()
		public.Skipped = len(full.Playbooks)
		public.Unchecked.Vaults, public.Unchecked.UnreadableVaults = met.count()
	}
	public.confirm(full)
	return public, nil
}

// silence keeps a project from printing anything, since it may quote a vault. The function that it
// returns lets the project print again, and takes the content of its vaults from it.
func silence(p *run.Project) (closeVaults func()) {
	display, files := p.Display, p.Files
	withoutContent := &yaml.Files{
		Vault: emptyVaults{p.Vault}, Sink: files.Sink, Seen: files.Seen, Done: files.Done,
		Duplicates: files.Duplicates, NoFastPaths: files.NoFastPaths, Behavior: files.Behavior,
	}
	p.Display, files.Sink = events.NewDisplay(io.Discard, io.Discard, nil), usererr.Discard
	p.NewEngine()
	return func() {
		p.Display, p.Files, p.Vault = display, withoutContent, vault.New()
		p.NewEngine()
	}
}

func isRegularFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular()
}

// confirm keeps the findings that full has too, and takes its verdict.
func (r *Report) confirm(full *Report) {
	r.Problems = confirmed(r.Problems, full.Problems)
	r.Warnings = confirmed(r.Warnings, full.Warnings)
	r.Unjudged = confirmed(r.Unjudged, full.Unjudged)
	r.Unfollowed = confirmed(r.Unfollowed, full.Unfollowed)
	if len(r.Problems) < len(full.Problems) {
		r.Problems = append(r.Problems, Fault{Text: hiddenProblem})
	}
	r.Playbooks, r.OK = full.Playbooks, full.OK
}

// confirmed returns the faults that others has too, with any suggestion.
func confirmed(faults, others []Fault) []Fault {
	found := map[Fault]bool{}
	for _, f := range others {
		f.Suggestion = ""
		found[f] = true
	}
	return slices.DeleteFunc(faults, func(f Fault) bool {
		f.Suggestion = ""
		return !found[f]
	})
}

// emptyVaults gives out no content of a vault. It fails like keys if a vault cannot be decrypted.
type emptyVaults struct{ keys *vault.Vault }

// Decrypt implements yaml.Decrypter. It returns an empty list or mapping, so that the file loads.
func (e emptyVaults) Decrypt(data []byte, file string) ([]byte, error) {
	plain, err := e.keys.Decrypt(data, file)
	if err != nil {
		return nil, err
	}
	content, _ := yaml.Load(plain, yaml.Options{}) // it may be any file
	if _, isList := content.(*value.List); isList {
		return []byte("[]"), nil
	}
	return []byte("{}"), nil
}

// DecryptString implements yaml.Decrypter. It always fails.
func (e emptyVaults) DecryptString(ciphertext string, pos value.Pos) (string, error) {
	if _, err := e.keys.DecryptString(ciphertext, pos); err != nil {
		return "", err
	}
	return "", errors.New("the content of a vault is not checked")
}

// vaults are the encrypted files and inline values that a check has met.
type vaults struct {
	keys *vault.Vault

	mu       sync.Mutex // guards readable
	readable map[value.Pos]bool
}

// note notes the vaults in a file.
func (v *vaults) note(path string, data []byte) {
	switch {
	case yaml.IsEncrypted(data):
		v.add(value.Pos{File: path}, data)
	case bytes.Contains(data, []byte("$ANSIBLE_VAULT")):
		content, _ := yaml.Load(data, yaml.Options{File: path}) // its reader reports the error
		v.noteInline(content, map[any]bool{})
	}
}

// noteInline notes the vaults in a value. YAML aliases can repeat a container, so seen has those
// that were visited.
func (v *vaults) noteInline(content any, seen map[any]bool) {
	switch content := content.(type) {
	case *value.Vault:
		v.add(content.Pos, []byte(content.Ciphertext))
	case *value.List:
		if !seen[content] {
			seen[content] = true
			for _, item := range content.Items {
				v.noteInline(item, seen)
			}
		}
	case *value.Dict:
		if !seen[content] {
			seen[content] = true
			for _, item := range content.All() {
				v.noteInline(item, seen)
			}
		}
	}
}

func (v *vaults) add(pos value.Pos, ciphertext []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if _, known := v.readable[pos]; !known {
		_, _, err := v.keys.Open(ciphertext, pos)
		v.readable[pos] = err == nil
	}
}

func (v *vaults) count() (readable, unreadable int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, ok := range v.readable {
		if ok {
			readable++
		}
	}
	return readable, len(v.readable) - readable
}
