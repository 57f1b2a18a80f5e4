package compare

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"volant/controller/change/plan/redact"
	"volant/controller/inspect/compare/evidence"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// Secrets collects the values under the names of secrets, such as db.password, that templates read.
// It implements template.ValueWatcher, and is safe for concurrent use.
type Secrets struct {
	mu    sync.Mutex // guards found
	found *redact.Task
}

// NewSecrets returns an empty collection.
func NewSecrets() *Secrets {
	return &Secrets{found: redact.New(masking.New(), "\x00").Task("", nil)} // no value is unknown here
}

// Variable implements template.ValueWatcher.
func (s *Secrets) Variable(name string, v any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found.Variable(name, v)
}

// Rendered implements template.ValueWatcher.
func (s *Secrets) Rendered(source *value.Template, v any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.found.Rendered(source, v)
}

func (s *Secrets) mask(text string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.found.Again(text)
}

// namesSecret reports whether a variable has the name of a secret. The passwords of the connection
// do not count, because every task reads them.
func namesSecret(name string) bool {
	return !strings.HasPrefix(name, "ansible_") && redact.ReadsSecret("{{ "+name+" }}")
}

// secretRecords returns the records of Volant whose task has read a vault, a variable with the name
// of a secret, or one that a hidden task has set, also through other variables and tasks. A name
// that is secret on one host is on all.
func secretRecords(run *Run) map[*record]bool {
	secret := map[*record]bool{}
	names := map[string]bool{evidence.Vaulted: true}
	loops := map[string]bool{} // the includes whose items are secret, by path
	for _, r := range run.records {
		v := r.view()
		secret[r] = slices.ContainsFunc(texts(v.all, "includes"), func(path string) bool { return loops[path] })
		for _, read := range v.reads(r.host) {
			if !names[read.name] && !namesSecret(read.name) {
				continue
			}
			secret[r] = true
			if r.isInclude() && read.stage == evidence.Loop {
				loops[text(v.all, "path")] = true
			}
		}
		if secret[r] || v.hidden || v.private {
			for _, name := range v.variablesSet(r) {
				names[name] = true
			}
		}
	}
	return secret
}

// variablesSet returns the names under which later tasks can read what a task has set.
func (v *view) variablesSet(r *record) []string {
	names := texts(v.all, "registered")
	for _, fact := range v.facts {
		names = append(names, fact, "ansible_"+fact)
	}
	if v.status == "failed" && v.all.Bool("rescuable") {
		names = append(names, "ansible_failed_result", "ansible_failed_task")
	}
	if r.action == "add_host" {
		for _, e := range v.endings {
			for name := range dict(e.call.Lookup("arguments")).All() {
				names = append(names, value.Str(name))
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "groups" }) // an argument of add_host
}

// noteUnopenedVaults adds an error for each vault that a failed task could not decrypt.
func (c *comparison) noteUnopenedVaults(v *view) {
	if v.status != "failed" && v.status != "unreachable" {
		return
	}
	for _, file := range texts(v.all, "unopened_vaults") {
		message := fmt.Sprintf("A vault in %s cannot be decrypted. The vault password is missing or wrong.", c.relative(file))
		if !slices.Contains(c.Errors, message) {
			c.Errors = append(c.Errors, message)
		}
	}
}
