package projects

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestInventoryFilesAreParsed(t *testing.T) {
	for _, c := range []struct {
		name, text string
		static     bool
	}{
		{"hosts", "[web]\nweb1 a=1\n\n[web:vars]\nplugin=x\n", true},
		{"hosts.toml", "[web.hosts.web1]\nplugin = 'x'\n", true},
		{"hosts.yml", "\ufeffweb:\n  vars:\n    plugin: x\n    key: !vault |\n      $ANSIBLE_VAULT;1.1;AES256\n      00\n", true},
		{"hosts.json", `{"web": {"hosts": {"plugin": null}}}`, true},
		{"empty.yml", "", true},
		{"mark.yml", "\ufeffplugin: aws_ec2\n", false},
		{"wide.yml", "\xff\xfep\x00l\x00u\x00g\x00i\x00n\x00:\x00 \x00a\x00", false},
		{"quoted.yml", "'plugin' : aws_ec2\n", false},
		{"escaped.yml", `"\x70lugin": aws_ec2`, false},
		{"indented.yml", "  plugin: aws_ec2\n", false},
		{"json.yml", `{"plugin": "aws_ec2"}`, false},
		{"flow", "--- {regions: [a], plugin: aws_ec2}", false},
		{"merged.yml", "base: &base {plugin: aws_ec2}\n<<: *base\n", false},
		{"vaulted", "$ANSIBLE_VAULT;1.1;AES256\n00\n", false},
		{"broken.yml", "a: [", false},
	} {
		if got := staticFile(c.name, []byte(c.text)); got != c.static {
			t.Errorf("%s: static = %t, want %t", c.name, got, c.static)
		}
	}
}

func TestInventorySourcesAreFollowed(t *testing.T) {
	base, err := filepath.EvalSymlinks(t.TempDir())
	root := filepath.Join(base, "project")
	const plugin = "plugin: aws_ec2\n"
	for name, text := range map[string]string{
		"../hosts": "web1\n", "static/hosts": "web1\n", "static/group_vars/all.yml": plugin,
		"cloud_vars/aws.yml": plugin, "nested/a/b/aws.yml": plugin, "a,b.yml": plugin,
	} {
		path := filepath.Join(root, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	}
	for name, target := range map[string]string{"inside": "static", "outside": "../hosts", "dangling": "missing", "linked.yml": "a,b.yml"} {
		err = errors.Join(err, os.Symlink(target, filepath.Join(root, name)))
	}
	if err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string]bool{
		"static": true, "./static/": true, "inside": true, "web1,web2": true,
		"cloud_vars": false, "nested": false, "a,b.yml": false, "outside": false, "dangling": false, "linked.yml": false, "../hosts": false,
	} {
		if got := staticSource(root, name); got != want {
			t.Errorf("%s: static = %t, want %t", name, got, want)
		}
	}
}
