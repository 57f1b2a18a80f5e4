package projects

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/storage/osuser"
	"volant/internal/capped"
	"volant/internal/masking"
)

// credentials returns the variables that give git the project's key and token, also when another
// program starts it. hidden has the passwords that its output may repeat.
func (w *workspace) credentials(ctx context.Context, files *osuser.Files) (env []string, hidden *record.Secrets, err error) {
	r, hidden := parseRemote(w.Git), &record.Secrets{Masker: masking.New()}
	hidden.AddEnviron(w.secrets.Environ())
	if w.Key != "" && r.ssh != "" {
		key, err := w.Secret(ctx, w.name, w.Key)
		if err != nil {
			return nil, nil, err
		}
		files.Share("VOLANT_GIT_KEY", key+"\n")
		env = append(env, "VOLANT_GIT_HOST="+r.ssh, "GIT_SSH_COMMAND="+sshCommand, "GIT_SSH_VARIANT=ssh")
	}
	if w.Token != "" && r.password == "" {
		if r.password, err = w.Secret(ctx, w.name, w.Token); err != nil {
			return nil, nil, err
		}
	}
	if r.password != "" && r.origin != "" {
		user := cmp.Or(w.Username, r.user, "oauth2")
		if strings.ContainsAny(user+r.password, "\r\n\x00") {
			return nil, nil, errors.New("the token or its user name has more than one line")
		}
		hidden.AddShort(r.password)
		files.Share("VOLANT_GIT_LOGIN", "username="+user+"\npassword="+r.password+"\n")
		// This is how git passes -c on; GIT_CONFIG_COUNT needs git 2.31. The empty value keeps the
		// machine's own helpers from storing the token.
		helper := "'credential." + strings.ReplaceAll(r.origin, "'", `'\''`) + ".helper="
		env = append(env, "GIT_CONFIG_PARAMETERS="+helper+"' "+helper+`!f() { cat "$VOLANT_GIT_LOGIN"; }; f'`)
	}
	return env, hidden, nil
}

// withLogin calls fetch with the project's credentials and, if that fails, without them. A deploy key
// or token may open only the project's repository, and the user's own credentials the others.
func (w *workspace) withLogin(fetch func(login bool) error) error {
	err := fetch(true)
	if err != nil && w.Key+w.Token+parseRemote(w.Git).password != "" && fetch(false) == nil {
		return nil
	}
	return err
}

// download runs a program that fetches requirements, and returns its output. With login, it has
// the project's credentials.
func (w *workspace) download(ctx context.Context, p *Project, login bool, program string, args ...string) (string, error) {
	files := &osuser.Files{User: w.user}
	credentials, hidden, err := w.credentials(ctx, files)
	if err != nil {
		return "", err
	}
	if !login {
		files, credentials = &osuser.Files{User: w.user}, nil
	}
	files.Volant = program == w.Program
	out := capped.Tail{Max: maxOutput}
	cmd := w.command(ctx, program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.Path, append(w.installEnviron(p), credentials...), &out, &out
	err = files.Run(cmd)
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a background process of git or ssh may hold the pipes
		return out.String(), nil
	}
	if text := installError(hidden.Masker.Hide(out.String())); text != "" {
		err = errors.New(printable(text))
	}
	return "", cmp.Or(context.Cause(ctx), err)
}
