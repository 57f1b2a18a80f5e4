package run

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"volant/controller/project/config"
	"volant/controller/project/lang/vault"
	"volant/controller/report/events"
)

// TestPreflightIsQuiet: the warnings about plays appear only when the plays are reached.
func TestPreflightIsQuiet(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"host_vars/localhost.yml": "port: 80\nx: 1\nx: 2\n",
		"site.yml":                "- hosts: localhost\n  vars_files: ['{{ nosuch }}.yml']\n  serial: '{{ i1 }}'\n- hosts: added_later:localhost\n",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	getenv := func(string) (string, bool) { return "", false }
	cfg, err := config.Load(config.Source{Getenv: getenv, Dir: dir, Home: dir})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	p := &Project{
		Surroundings: Surroundings{Dir: dir, Home: dir, Getenv: getenv, Release: "test"},
		Config:       cfg, Display: events.NewDisplay(&out, &out, nil),
	}
	if err := p.Secrets(t.Context(), vault.Wanted{}, nil); err != nil {
		t.Fatal(err)
	}
	r, err := p.Prepare(t.Context(), nil, Request{Playbooks: []string{"site.yml"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	out.Reset()
	if err := r.Check(t.Context()); err != nil || out.Len() > 0 {
		t.Errorf("%v, said: %s", err, &out)
	}
}
