package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/internal/capped"
)

// Kubectl says how kubectl reaches its cluster. Every user of the controller can read the arguments
// of a process, so the secrets are passed in a kubeconfig that exists only in memory.
type Kubectl struct {
	Flags           []string // those that all subcommands take
	Environ         []string // NAME=VALUE, in addition to the controller's environment
	ConfigFile      string   // the kubeconfig; "" for kubectl's default
	Config          []byte   // the content of the kubeconfig, instead of ConfigFile
	Token, Password string
}

const (
	// inheritedFile is the name that program.file has in the program.
	inheritedFile = "/dev/fd/3"
	maxKubeconfig = 4 << 20
)

// identity returns what distinguishes clusters and accounts. It leaves out the password, which
// could be guessed from the digest that names saved state.
func (k *Kubectl) identity() []string {
	if k == nil {
		return nil
	}
	return slices.Concat(k.Flags, k.Environ, []string{k.ConfigFile, string(k.Config), k.Token})
}

// prepare completes p, whose arguments are kubectl and its subcommand. The caller closes p.
func (k *Kubectl) prepare(ctx context.Context, p *program) error {
	p.env = append(p.env, k.Environ...)
	flags, kubeconfig := k.Flags, k.ConfigFile
	if k.Config != nil {
		var err error
		if p.file, err = memoryFile(k.Config); err != nil {
			return fmt.Errorf("passing the kubeconfig to kubectl: %w", err)
		}
		kubeconfig = inheritedFile
	}
	if k.Token != "" || k.Password != "" {
		if file, err := k.configWithSecrets(ctx, p, kubeconfig); err == nil {
			_ = p.file.Close() // it may be nil
			p.file, kubeconfig = file, inheritedFile
		} else {
			flags = slices.Concat(flagIfSet("--password", k.Password), flagIfSet("--token", k.Token), flags)
		}
	}
	p.args = slices.Concat(p.args[:1], flagIfSet("--kubeconfig", kubeconfig), flags, p.args[1:])
	return nil
}

func flagIfSet(flag, value string) []string {
	if value == "" {
		return nil
	}
	return []string{flag, value}
}

// hasFlag reports whether one of the flags is given, as "--flag value" or "--flag=value".
func (k *Kubectl) hasFlag(flags ...string) bool {
	return slices.ContainsFunc(k.Flags, func(argument string) bool {
		name, _, _ := strings.Cut(argument, "=")
		return slices.Contains(flags, name)
	})
}

// configWithSecrets returns the kubeconfig that is in effect, with the token and the password added
// to its user, as their flags would do. It fails if only those flags give the same login.
func (k *Kubectl) configWithSecrets(ctx context.Context, p *program, kubeconfig string) (*os.File, error) {
	if k.hasFlag("--user", "--cluster", "--kubeconfig") {
		return nil, errors.New("the arguments select other parts of the kubeconfig")
	}
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	view := inSession(ctx, slices.Concat(p.args[:1], flagIfSet("--kubeconfig", kubeconfig), k.Flags,
		[]string{"config", "view", "--minify", "--flatten", "--output=json"}))
	out := capped.Tail{Max: maxKubeconfig}
	view.Env, view.ExtraFiles, view.Stdout = p.env, p.extraFiles(), &out

	var config struct {
		Clusters []json.RawMessage `json:"clusters"`
		Contexts []kubeEntry       `json:"contexts"`
		Users    []kubeEntry       `json:"users"`
		Current  string            `json:"current-context"`
	}
	const name = "volant"
	switch err := view.Run(); {
	case err == nil:
		if err := json.Unmarshal([]byte(out.String()), &config); err != nil {
			return nil, fmt.Errorf("reading the kubeconfig: %w", err)
		}
	case k.hasFlag("--server", "-s"): // no context is needed
		config.Contexts, config.Current = []kubeEntry{{Name: name, Context: map[string]any{"user": name}}}, name
	default: // inside a pod, kubectl would ignore the file and use the pod's account
		return nil, fmt.Errorf("reading the kubeconfig: %w", err)
	}
	if len(config.Contexts) != 1 || config.Contexts[0].Context == nil {
		return nil, errors.New("the kubeconfig has no context")
	}

	user := map[string]any{}
	if len(config.Users) == 1 && config.Users[0].User != nil {
		user = config.Users[0].User
	}
	if k.Token != "" {
		user["token"] = k.Token
		delete(user, "tokenFile")
	}
	if k.Password != "" {
		user["password"] = k.Password
	}
	config.Users, config.Contexts[0].Context["user"] = []kubeEntry{{Name: name, User: user}}, name
	content, err := json.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encoding the kubeconfig: %w", err)
	}
	return memoryFile(content)
}

// kubeEntry is a context or a user of a kubeconfig.
type kubeEntry struct {
	Name    string         `json:"name"`
	Context map[string]any `json:"context,omitempty"`
	User    map[string]any `json:"user,omitempty"`
}
