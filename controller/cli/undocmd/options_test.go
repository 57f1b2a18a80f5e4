package undocmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/cli"
	"volant/controller/cli/playbookcmd"
	"volant/controller/report/record"
)

func TestRecordedOptionsAreInherited(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"vars.yml", "vault"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	app := &cli.App{Commands: map[string]*cli.Command{"playbook": playbookcmd.Command}}
	for _, tc := range []struct {
		recorded string
		given    hostOptions
		want     string
		missing  []string
	}{
		{
			recorded: "site.yml -bu ops -T 5 -e @vars.yml --vault-id prod@vault --tags x",
			want:     "--become --inventory=DIR/hosts --inventory=a,b --user=ops --timeout=5 --vault-id=prod@DIR/vault --extra-vars=@DIR/vars.yml",
		},
		{
			recorded: "site.yml -K -J -e token=abc --private-key /dev/stdin -e @gone.yml",
			want:     "--inventory=DIR/hosts --inventory=a,b",
			missing:  []string{"--private-key", "--ask-become-pass", "--ask-vault-password", "-e token=...", "-e @DIR/gone.yml"},
		},
		{
			recorded: "site.yml -u ops -K -e token=abc -e @vars.yml",
			given: hostOptions{
				Inventory: []string{"/other"}, ExtraVars: []string{"token=new"},
				ConnectOptions: cli.ConnectOptions{User: "me"}, BecomeOptions: cli.BecomeOptions{BecomePasswordFile: "/pass"},
			},
			want: "--inventory=/other --user=me --become-password-file=/pass --extra-vars=@DIR/vars.yml --extra-vars=token=new",
		},
	} {
		was := recordedOptions(app, &record.Summary{
			Run:   &record.Run{Command: "playbook", Args: record.Arguments(strings.Fields(tc.recorded))},
			Hosts: &record.Hosts{Inventory: []string{"hosts", "a,b"}},
		})
		was.resolve(func(name string) string {
			if filepath.IsAbs(name) {
				return name
			}
			return filepath.Join(dir, name)
		})
		missing := tc.given.inherit(was)
		got := strings.ReplaceAll(strings.Join(tc.given.args(), " ")+"\n"+strings.Join(missing, ", "), dir, "DIR")
		if diff := cmp.Diff(tc.want+"\n"+strings.Join(tc.missing, ", "), got); diff != "" {
			t.Errorf("options and missing ones after %s (-want +got):\n%s", tc.recorded, diff)
		}
	}
}
