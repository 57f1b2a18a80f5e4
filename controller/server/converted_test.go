package server_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/importer"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testwait"
)

func TestConvertedTeamsSeeOnlyTheirJobs(t *testing.T) {
	o, project := options(t), t.TempDir()
	write := func(path string, text []byte) {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	export, err := os.ReadFile("setup/importer/testdata/awx-teams.json")
	if err != nil {
		t.Fatal(err)
	}
	// The project is a directory, and no job has a schedule that could fire or a target that could be contacted.
	local := strings.NewReplacer("https://git.example.com/shop.git", project, `"schedules"`, `"x"`, `"notification_templates"`, `"x"`)
	r, err := importer.Convert([]byte(local.Replace(string(export))), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range append(r.Projects[0].Files, importer.File{Path: "site.yml", Text: []byte("- hosts: all\n")}) {
		write(filepath.Join(project, f.Path), f.Text)
	}
	// This machine lacks the users of the projects.
	shared := regexp.MustCompile(`user: volant-\S+`).ReplaceAll(r.Server, []byte("trusted: true"))
	if o.Settings, err = settings.Parse(o.Dir, append(shared, "listen: 127.0.0.1:0\n"...)); err != nil {
		t.Fatal(err)
	}
	for _, secret := range o.Settings.Secrets {
		write(filepath.Join(o.Dir, secret.File), []byte("example"))
	}
	for _, password := range r.Passwords {
		write(filepath.Join(o.Dir, "secrets", filepath.Base(password.Path)), password.Text)
	}
	o.Program = "/bin/false"
	address, server := started(t, o)
	s := &apiSite{t: t, address: address}
	s.ana = apiCaller{s, administrator(t, address, server), ""}
	const every = "Clouds Deploy Deploy 2 Next Two accounts"
	if !testwait.Poll(testwait.Timeout, func() bool { return s.ana.call(200, "GET /jobs", "").all("name") == every }) {
		t.Fatalf("want the jobs %s, got %s", every, s.ana.call(200, "GET /jobs", "").text)
	}
	users := map[string]apiCaller{}
	for name, want := range map[string]string{"ben": "Clouds Deploy", "cleo": "", "dana": every, "eli": "Deploy 2"} {
		users[name], _ = s.accept(s.ana.call(201, "POST /invitations", `{"user": "`+name+`", "role": "member"}`).at("url"))
		if got := users[name].call(200, "GET /jobs", "").all("name"); got != want {
			t.Errorf("%s: want the jobs %q, got %q", name, want, got)
		}
	}
	users["ben"].call(404, "GET /jobs/shop/Next", "")
	users["ben"].call(403, "POST /jobs/shop/Clouds/launch", "{}")
	users["ben"].call(202, "POST /jobs/shop/Deploy/launch", "{}")
	request := users["dana"].call(202, "POST /jobs/shop/Deploy%202/launch", "{}")
	users["eli"].call(204, "POST /requests/"+request.at("id")+"/approve", `{"digest": "`+request.at("digest")+`"}`)
}
