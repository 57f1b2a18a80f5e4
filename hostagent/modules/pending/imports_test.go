package pending

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func TestOnlyImportedModulesOutdateAProcess(t *testing.T) {
	const python, perl, ruby = "/usr/lib/python3/dist-packages/lib/__init__.py", "/usr/share/perl5/A/B.pm", "/usr/share/gems/gems/a-2/lib/a/b.rb"
	root := tree(t, "stat", fmt.Sprintf("cpu 1\nbtime %d\n", time.Now().Unix()-1000), "2/stat", "2 (a) S"+strings.Repeat(" 0", 20))
	write(t, root+"/2/root", python, "", perl, "", ruby, "", "srv/cycle.py", "import cycle",
		"srv/shop/web.py", "from . import db", "srv/shop/db.py", "  import lib", "srv/own.rb", `require "a/b"`)
	const node = "/usr/share/nodejs/lib/package.json"
	write(t, root+"/2/root", node, "", "srv/lib.mjs", `import { a } from "@shop/web/part"`,
		"srv/node_modules/@shop/web/package.json", `{"dependencies": {"lib": "1"}}`,
		"srv/node_modules/own/package.json", `{"devDependencies": {"lib": "1"}}`, "usr/share/nodejs/own/index.js", "")
	const php = "/usr/share/php/Log/autoload.php"
	write(t, root+"/2/root", php, "", "srv/boot.php", `require_once "Log/autoload.php";`)
	if err := os.Symlink("/usr/bin/python3.13", root+"/2/exe"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ program, script, want string }{
		{"python3", "import os, lib.part", python},
		{"python3", "from shop import web", python},
		{"python3", "from os import lib", ""},
		{"python3", "import cycle # lib", ""},
		{"perl", "use parent qw(A::B);", perl},
		{"perl", "use A::C;", ""},
		{"ruby", "require_relative 'own'", ruby},
		{"php8.2", "require __DIR__ . '/boot.php';", php},
		{"php8.2", "require 'Mail.php';", ""},
		{"node", "import lib", ""},
		{"node", "const lib = require('lib')", node},
		{"node", "import './lib.mjs'", node},
		{"node", "require('own')", ""},
	} {
		write(t, root, "2/root/srv/app", c.script)
		if got := replacedImport(root+"/2", c.program, "/srv/app"); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.program, c.script, got, c.want)
		}
	}
}
