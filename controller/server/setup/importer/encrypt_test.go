package importer

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"volant/controller/project/lang/vault"
)

// leak matches the passwords of these tests. Nothing in their names or values gives them away.
var leak = regexp.MustCompile(`LEAK\d+|7391\d+`)

// convertPrivately converts an export, and requires that its output is valid and has no password.
func convertPrivately(t *testing.T, export []byte, public ...string) *Result {
	t.Helper()
	r, err := Convert(export, today, public...)
	if err != nil {
		t.Fatal(err)
	}
	read(t, r)
	out := all(r)
	if found := leak.FindAllString(ciphertext.ReplaceAllString(out, ""), -1); found != nil {
		t.Errorf("expected no password in the output, got %v:\n%s", found, out)
	}
	for _, password := range r.Passwords {
		if strings.Contains(out, strings.TrimSpace(string(password.Text))) {
			t.Errorf("expected the password of %s to be nowhere else", password.Path)
		}
	}
	return r
}

var ciphertext = regexp.MustCompile(`\$ANSIBLE_VAULT;[\w.;-]+(?:(?:\\n|\n *)[0-9a-f]+\b)+`)

// decrypted returns the output for one project, with each vault replaced by its text.
func decrypted(t *testing.T, r *Result) string {
	t.Helper()
	opener := vault.New(vault.Secret{ID: vault.DefaultID, Key: []byte(strings.TrimSpace(string(r.Passwords[0].Text)))})
	return ciphertext.ReplaceAllStringFunc(all(r), func(text string) string {
		plain, err := opener.Decrypt([]byte(strings.NewReplacer(" ", "", `\n`, "\n").Replace(text)), "")
		if err != nil {
			t.Fatal(err)
		}
		return string(plain)
	})
}

func TestUnrecognizedPasswordsAreNotReadable(t *testing.T) {
	for name, c := range map[string]struct{ kept, notes []string }{
		"awx-unnamed": {
			kept:  strings.Fields("LEAK1 LEAK2 LEAK3 LEAK4 LEAK5 LEAK6 LEAK7 LEAK8 LEAK9 LEAK10 LEAK11 LEAK12 LEAK13 LEAK14 739101 739102"),
			notes: []string{"The variable fallback was omitted", "The prompt word is required", "CMDB_LOGIN: {secret:", "small: 3", "alias: '{{ x }}'"},
		},
		"semaphore-unnamed": {kept: strings.Fields("LEAK1 LEAK2 LEAK3 LEAK4 LEAK5 LEAK6"), notes: []string{"X: {secret:", "web9 ansible_host=192.0.2.9"}},
	} {
		export, err := os.ReadFile("testdata/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		r := convertPrivately(t, export)
		opened := decrypted(t, r)
		for _, want := range c.kept {
			if !regexp.MustCompile(want + `\b`).MatchString(opened) {
				t.Errorf("%s: expected %s in a vault:\n%s", name, want, opened)
			}
		}
		for _, want := range c.notes {
			if !strings.Contains(all(r), want) {
				t.Errorf("%s: expected %q in plain text:\n%s", name, want, all(r))
			}
		}
	}
}

func TestExportsStayValidWhenEncrypted(t *testing.T) {
	for _, name := range []string{"semaphore", "awx", "awx-teams"} {
		export, err := os.ReadFile("testdata/" + name + ".json")
		if err != nil {
			t.Fatal(err)
		}
		convertPrivately(t, export)
	}
}

func TestPublicVariablesStayReadable(t *testing.T) {
	export := []byte(`{"job_templates": [{"name": "t", "playbook": "site.yml", "project": {"name": "p"},
		"extra_vars": "{app_name: shop, app_password: LEAK1}"}]}`)
	r := convertPrivately(t, export, "app_*")
	if got := read(t, r)["t"]; got.Vars["app_name"] != "shop" || len(r.Passwords) > 0 || len(got.Vault) > 0 {
		t.Errorf("expected a readable variable and no vault:\n%s", all(r))
	}
	if _, err := Convert(export, today, "["); err == nil {
		t.Error("expected an invalid pattern to be refused")
	}
}
