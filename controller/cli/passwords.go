package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"volant/controller/link/reach"
	"volant/controller/project/config"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/internal/capped"
	"volant/internal/platform"
	"volant/internal/py/value"
	"volant/internal/source"
	"volant/internal/stopwatch"
)

// Passwords prompts for secrets on the controlling terminal, even if standard input is redirected.
// Without a terminal it reads lines of standard input, as Python's getpass does.
type Passwords struct {
	p *Process

	mu      sync.Mutex // a question and its answer
	Lines   *bufio.Reader
	pending chan inputLine // of a read that has started; may be nil
}

// Passwords returns the process's only Passwords.
func (p *Process) Passwords() *Passwords {
	if p.passwords == nil {
		p.passwords = &Passwords{p: p, Lines: bufio.NewReader(p.Stdin)}
	}
	return p.passwords
}

// OpenTTY opens the terminal of the process.
func OpenTTY() (*os.File, error) { return os.OpenFile("/dev/tty", os.O_RDWR, 0) }

// Ask shows text and reads an answer that is not shown; io.EOF when there is
// none.
func (a *Passwords) Ask(ctx context.Context, text string) (answer string, err error) {
	defer func() { a.p.hide(answer) }()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.p.Flush()
	if a.p.TTY != nil {
		if tty, err := a.p.TTY(); err == nil {
			defer tty.Close() //nolint:errcheck // nothing is buffered
			return readWithoutEcho(ctx, tty, tty, text)
		}
	}
	if a.p.Stdin != nil && term.IsTerminal(int(a.p.Stdin.Fd())) {
		return readWithoutEcho(ctx, a.p.Stdin, a.p.Stderr, text)
	}
	fmt.Fprintf(a.p.Stderr, "Warning: Password input may be echoed.\n%s", text)
	answer, err = a.Line(ctx)
	if err == nil {
		fmt.Fprintln(a.p.Stderr)
	}
	return answer, err
}

// inputLine is the result of reading a line.
type inputLine struct {
	text string
	err  error
}

// Line reads a line of standard input. If ctx ends first, the next call gets that line.
func (a *Passwords) Line(ctx context.Context) (string, error) {
	if a.pending == nil {
		read := make(chan inputLine, 1)
		a.pending = read
		go func() { // ends with the line, or with the process
			line, err := a.Lines.ReadString('\n')
			if line != "" {
				err = nil
			}
			read <- inputLine{strings.TrimSuffix(line, "\n"), err}
		}()
	}
	select {
	case line := <-a.pending:
		a.pending = nil
		return line.text, line.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// readWithoutEcho reads a line from a terminal without echo. It restores echo even if the context ends.
func readWithoutEcho(ctx context.Context, tty *os.File, out io.Writer, text string) (string, error) {
	fd := int(tty.Fd())
	before, err := unix.IoctlGetTermios(fd, platform.GetTermios)
	if err != nil {
		return "", fmt.Errorf("prompting on the terminal: %w", err)
	}
	quiet := *before
	quiet.Lflag &^= unix.ECHO
	if err := unix.IoctlSetTermios(fd, platform.SetTermiosFlush, &quiet); err != nil {
		return "", fmt.Errorf("prompting on the terminal: %w", err)
	}
	defer func() { _ = unix.IoctlSetTermios(fd, platform.SetTermios, before) }()
	fmt.Fprint(out, text)
	answer, err := readLine(ctx, tty)
	if err == nil {
		fmt.Fprintln(out)
	}
	return answer, err
}

// asker binds Passwords to a context, for the vault's prompts.
type asker struct {
	*Passwords
	ctx context.Context //nolint:containedctx // of the one call that it is made for
}

var _ vault.Terminal = asker{}

// Terminal returns the terminal that the vault asks on.
func (a *Passwords) Terminal(ctx context.Context) vault.Terminal { return asker{a, ctx} }

// Prompt implements vault.Terminal.
func (a asker) Prompt(msg string, secret bool) (string, error) {
	if secret {
		return a.Ask(a.ctx, msg)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	fmt.Fprint(a.p.Stdout, msg)
	return a.Line(a.ctx)
}

// rest returns the remaining standard input.
func (a *Passwords) rest() ([]byte, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return io.ReadAll(io.LimitReader(a.Lines, MaxPassword))
}

// AskPasswords gets the passwords of a run from prompts and files. The end of the input is not an
// error.
func (p *Session) AskPasswords(ctx context.Context, l *reach.Login, c ConnectOptions, b BecomeOptions) error {
	defer stopwatch.Begin(ctx, stopwatch.Pause, "passwords").End()
	cfg := p.Config
	defer func() { p.Masker.DiscoverPassword(l.Password, l.BecomePassword) }()
	var err error
	ask := c.AskPass || cfg.Bool("DEFAULT_ASK_PASS")
	method := "BECOME"
	if !cfg.Bool("AGNOSTIC_BECOME_PROMPT") {
		method = strings.ToUpper(cmp.Or(l.BecomeMethod, cfg.String("DEFAULT_BECOME_METHOD")))
	}
	text := method + " password: "
	file := cmp.Or(c.ConnectionPasswordFile, cfg.String("CONNECTION_PASSWORD_FILE"))
	switch {
	case ask:
		text = method + " password[defaults to SSH password]: "
		l.Password, err = p.Passwords().Ask(ctx, "SSH password: ")
	case file != "":
		l.Password, err = p.passwordFile(ctx, file)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err != nil {
		return err
	}
	file = cmp.Or(b.BecomePasswordFile, cfg.String("BECOME_PASSWORD_FILE"))
	switch {
	case b.AskBecomePass || cfg.Bool("DEFAULT_BECOME_ASK_PASS"):
		l.BecomePassword, err = p.Passwords().Ask(ctx, text)
		if err == nil && ask && l.BecomePassword == "" {
			l.BecomePassword = l.Password
		}
	case file != "":
		l.BecomePassword, err = p.passwordFile(ctx, file)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// MaxPassword bounds a password file.
const MaxPassword = 64 << 10

// passwordFile reads a password from a file, from what a program prints, or
// from standard input.
func (p *Session) passwordFile(ctx context.Context, path string) (string, error) {
	var secret []byte
	var err error
	if path == "-" {
		if secret, err = p.Passwords().rest(); err != nil {
			return "", fmt.Errorf("reading the password: %w", err)
		}
	} else {
		path = p.RealPath(path)
		st, err := os.Stat(path)
		switch {
		case err != nil:
			return "", PlainError("The password file %s was not found", path)
		case st.Mode()&0o111 != 0:
			if secret, err = p.passwordScript(ctx, path); err != nil {
				return "", err
			}
		default:
			if secret, err = source.Read(ctx.Done(), path, MaxPassword); err != nil {
				f := usererr.New(usererr.Generic, value.Pos{}, "Could not read password file %s.", value.Repr(path))
				f.Cause = errors.New(strings.Replace(value.OSError(err, path), ": '", ": b'", 1))
				return "", f
			}
			if len(secret) > MaxPassword {
				return "", PlainError("The password file %s is too large", path)
			}
			if warning := source.PasswordWarning(path, secret); warning != "" {
				usererr.Warn(p.Display, "%s", warning)
			}
			secret = bytes.Trim(secret, vault.PasswordPadding)
		}
	}
	secret = bytes.Trim(secret, "\r\n")
	if len(secret) == 0 {
		return "", PlainError("Empty password was provided from file (%s)", path)
	}
	return string(secret), nil
}

// maxScriptOutput bounds each stream of a password script.
const maxScriptOutput = 1 << 20

func (p *Session) passwordScript(ctx context.Context, path string) ([]byte, error) {
	p.Display.Verbose(4, "The password file "+path+" is a script.")
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	out, errs := capped.Head{Max: maxScriptOutput, Full: stop}, capped.Head{Max: maxScriptOutput, Full: stop}
	cmd := exec.CommandContext(ctx, path)
	cmd.WaitDelay = time.Second // for what the program started
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Dir = p.Stdin, &out, &errs, p.Dir
	err := cmd.Run()
	var failed *exec.ExitError
	switch {
	case out.Over || errs.Over:
		return nil, PlainError("The output of the password script %s is larger than the limit of %d bytes.", path, maxScriptOutput)
	case errors.As(err, &failed):
		return nil, PlainError("The password script %s returned an error (rc=%d): %s", path, failed.ExitCode(), errs.Buf.String())
	case err != nil:
		return nil, PlainError("Problem occurred when trying to run the password script %s (%s). If this is not a script, remove the executable bit from the file.",
			path, strings.Replace(value.OSError(err, path), ": '", ": b'", 1))
	}
	return out.Buf.Bytes(), nil
}

// VaultWanted returns the sources of a command's vault secrets.
func VaultWanted(p *Process, c *config.Config, o VaultOptions) vault.Wanted {
	w := vault.Wanted{
		IDs:           append(c.Strings("DEFAULT_VAULT_IDENTITY_LIST"), o.VaultID...),
		PasswordFiles: append([]string(nil), o.VaultPasswordFile...),
		Ask:           o.AskVaultPassword || c.Bool("DEFAULT_ASK_VAULT_PASS"),
		DefaultID:     c.String("DEFAULT_VAULT_IDENTITY"),
		Dir:           p.Dir, Home: p.Home, Getenv: p.Getenv, Stdin: p.Stdin, Stderr: FileOf(p.Stderr),
	}
	if f := c.String("DEFAULT_VAULT_PASSWORD_FILE"); f != "" {
		w.PasswordFiles = append(w.PasswordFiles, f)
	}
	return w
}
