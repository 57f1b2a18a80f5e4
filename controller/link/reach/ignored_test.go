package reach_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/link/reach"
	"volant/controller/project/config"
	"volant/internal/py/value"
	"volant/wire"
)

// coreOption is a setting of ansible-core, or an option of one of its plugins.
type coreOption struct {
	Kind, Plugin, Name string
	Vars, Env          []string
	Ini                []config.Entry
}

type plainVars map[string]any

func (p plainVars) Own(name string) (any, bool, bool) { v, ok := p[name]; return v, false, ok }

func (plainVars) Render(_ context.Context, v any) (any, bool, error) { return v, false, nil }

// input sets one thing: a variable, an environment variable or a key of ansible.cfg.
type input struct {
	variable, env string
	ini           config.Entry
	text          string
}

// effect returns all that is decided for a host that uses the option's plugin, and the warnings.
func effect(t *testing.T, o coreOption, in input) (decided, warnings string) {
	t.Helper()
	dir, text := t.TempDir(), ""
	if in.ini.Key != "" {
		text = fmt.Sprintf("[%s]\n%s = %s\n", in.ini.Section, in.ini.Key, in.text)
	}
	if err := os.WriteFile(filepath.Join(dir, "ansible.cfg"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Source{Dir: dir, Home: "/home/x", Getenv: func(n string) (string, bool) { return in.text, n == in.env }})
	if err != nil {
		t.Fatalf("%+v: %v", in, err)
	}
	s := &reach.Settings{Config: c, Login: reach.Login{Become: true, Password: "secret"}}
	vars := plainVars{}
	switch o.Kind {
	case "connection":
		s.Login.Connection = o.Plugin
	case "become":
		s.Login.BecomeMethod = o.Plugin
	}
	if o.Name == "control_path_dir" {
		vars["ansible_control_path"] = "%(directory)s/socket"
	}
	vars[in.variable] = in.text
	if in.variable == "ansible_interpreter_python_fallback" {
		vars[in.variable] = value.Strings(in.text)
	}
	s.Login.Configure(c)
	k := s.Login.Keywords()
	h := s.Host("web", &k, vars)
	target, err := h.Target(t.Context())
	var py wire.Python
	pyErr := h.Interpreter(t.Context(), "", &py)
	async, asyncErr := h.AsyncDir(t.Context())
	tmp, tmpErr := h.RemoteTmp(t.Context())
	all, jsonErr := json.Marshal([]any{target, py, async, tmp, fmt.Sprint(err, pyErr, asyncErr, tmpErr)})
	if jsonErr != nil {
		t.Fatal(jsonErr)
	}
	return strings.ReplaceAll(string(all), dir, ""), strings.Join(c.Warnings(), "") + config.VariableWarning(in.variable, in.text)
}

// otherValue is a valid value that is not the default.
func otherValue(s *config.Setting) string {
	switch {
	case len(s.Choices) > 0 && s.Choices[len(s.Choices)-1] != s.Default:
		return s.Choices[len(s.Choices)-1]
	case len(s.Choices) > 0:
		return s.Choices[0]
	case s.Type == config.Bool:
		return fmt.Sprint(s.Default != true)
	}
	return "7"
}

// engineCode is the text of the packages that run tasks.
func engineCode(t *testing.T, dirs ...string) string {
	t.Helper()
	var code strings.Builder
	for _, dir := range dirs {
		files, _ := filepath.Glob("../../" + dir + "/*.go") // the pattern is valid
		if len(files) == 0 {
			t.Fatalf("expected Go files in controller/%s", dir)
		}
		for _, f := range files {
			text, err := os.ReadFile(f)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.HasSuffix(f, "_test.go") && filepath.Base(f) != "keyword.go" {
				code.Write(text)
			}
		}
	}
	return code.String()
}

// TestNothingIsSilentlyIgnored takes its list from the installed ansible-core. Each way to set a
// plugin option must change what is decided for a host, unless config.InertOptions, from which
// the manual is written, lists the option. cmd/volant tests that the settings are read.
func TestNothingIsSilentlyIgnored(t *testing.T) {
	core := os.Getenv("VOLANT_ANSIBLE_CORE")
	if core == "" {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(core, "bin", "python"), "testdata/definitions.py")
	cmd.Env = []string{"HOME=" + t.TempDir(), "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1"}
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var list struct {
		Options         []coreOption
		Magic, Keywords []string
	}
	if err := json.Unmarshal(out, &list); err != nil || len(list.Options) < 300 || len(list.Magic) < 30 || len(list.Keywords) < 60 {
		t.Fatalf("expected the definitions of ansible-core, got %v: %.200s", err, out)
	}
	code := engineCode(t, "engine/task", "link/reach")
	covered := map[string]bool{}
	// honored: the variable changes what is decided for a host, or a task reads it by name.
	honored := func(name string) bool {
		var host coreOption
		if strings.HasPrefix(name, "ansible_docker_") {
			host = coreOption{Kind: "connection", Plugin: "docker"}
		}
		before, _ := effect(t, host, input{})
		after, _ := effect(t, host, input{variable: name, text: "7"})
		return before != after || regexp.MustCompile(`(Text|Var|Value|Own|text|get)\((ctx, )?"`+name+`"`).MatchString(code)
	}
	for _, o := range list.Options {
		s := config.PluginOption(o.Kind, o.Plugin, o.Name)
		if i := slices.IndexFunc(config.Settings(), func(s config.Setting) bool { return s.Name == o.Name }); o.Kind == "" && i >= 0 {
			s = &config.Settings()[i]
		}
		if len(o.Vars)+len(o.Env)+len(o.Ini) == 0 {
			continue // nothing can set it
		}
		if s == nil || !slices.Equal(s.Vars, o.Vars) || !slices.Equal(s.Env, o.Env) || !slices.Equal(s.Ini, o.Ini) {
			t.Errorf("expected the table to have %+v, got %+v", o, s)
			continue
		}
		for _, name := range o.Vars {
			covered[name] = true
			if acted, _, _ := config.Standing(o.Name); o.Kind == "" && acted && !honored(name) {
				t.Errorf("expected the variable %s of the setting %s to be read", name, o.Name)
			}
		}
		if o.Kind != "" {
			checkOption(t, o, otherValue(s))
		}
	}
	for _, name := range list.Magic {
		// ansible-core only derives ansible_connection_user for templates.
		if !covered[name] && !honored(name) && (name != "ansible_connection_user" || !reach.HasVariable(name)) {
			t.Errorf("expected the variable %s to be read", name)
		}
	}
	code = strings.ToLower(engineCode(t, "engine/task", "engine/strategy", "project/lang/compile", "project/lang/playbook", "project/lang/vars"))
	for _, k := range list.Keywords {
		name := strings.ReplaceAll(k, "_", "")
		if !regexp.MustCompile(`(playbook\.|case |\(|, )(kw|key)?` + name + `(key|keyword)?[,:) \n]`).MatchString(code) {
			t.Errorf("expected the keyword %s to be read", k)
		}
	}
}

// checkOption sets a plugin's option in each way there is.
func checkOption(t *testing.T, o coreOption, text string) {
	t.Helper()
	i := slices.IndexFunc(config.InertOptions, func(in config.Inert) bool {
		return in.Kind == o.Kind && in.Plugin == o.Plugin && (in.Options == nil || slices.Contains(in.Options, o.Name))
	})
	if i >= 0 && config.InertOptions[i].Options == nil {
		return // ansible-core runs this plugin
	}
	var inputs []input
	for _, name := range o.Vars {
		if strings.HasPrefix(name, "ansible_") {
			inputs = append(inputs, input{variable: name, text: text})
		}
	}
	for _, name := range o.Env {
		inputs = append(inputs, input{env: name, text: text})
	}
	for _, e := range o.Ini {
		inputs = append(inputs, input{ini: e, text: text})
	}
	before, _ := effect(t, o, input{})
	for _, in := range inputs {
		after, warnings := effect(t, o, in)
		if want := i < 0; (before != after) != want {
			t.Errorf("%s %s, %+v: expected an effect: %t", o.Plugin, o.Name, in, want)
		}
		if want := i >= 0 && config.InertOptions[i].Warn; (warnings != "") != want {
			t.Errorf("%s %s, %+v: expected a warning: %t, got %q", o.Plugin, o.Name, in, want, warnings)
		}
	}
}
