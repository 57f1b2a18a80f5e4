package secrets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"volant/controller/server/setup/settings"
	"volant/internal/source"
)

// Max bounds a secret.
const Max = 1 << 20

// ErrUnknown means that a secret does not exist, or that the project may not use it.
var ErrUnknown = errors.New("there is no such secret")

// Store reads secrets. It is safe for concurrent use.
type Store struct {
	settings *settings.Settings
	dir      string
	environ  []string
	sealed   *Sealed

	mu           sync.Mutex
	cachedOutput map[string]*cachedOutput // what commands printed, by the names of secrets
}

// New makes a store for a data directory. environ is the environment of the server.
func New(dir string, s *settings.Settings, environ []string) *Store {
	return &Store{settings: s, dir: dir, environ: environ, sealed: NewSealed(dir, s), cachedOutput: map[string]*cachedOutput{}}
}

// Read returns a secret as text, if the project may use it.
func (s *Store) Read(ctx context.Context, project, name string) (string, error) {
	raw, err := s.raw(ctx, project, name)
	return asText(raw), err
}

// File returns a secret as the content of a file. Binary data is unchanged. Text is as from Read,
// with a final line end if it has several lines, which private keys need.
func (s *Store) File(ctx context.Context, project, name string) (string, error) {
	raw, err := s.raw(ctx, project, name)
	switch text := asText(raw); {
	case !utf8.ValidString(text) || strings.Contains(text, "\x00"):
		return raw, err
	case strings.Contains(text, "\n"):
		return text + "\n", err
	default:
		return text, err
	}
}

// VaultPasswords returns what Read does, followed by the secret's own bytes if they differ.
// ansible-vault takes a byte order mark as part of the password, so a vault may need either.
func (s *Store) VaultPasswords(ctx context.Context, project, name string) ([]string, error) {
	raw, err := s.raw(ctx, project, name)
	return slices.Compact([]string{asText(raw), strings.TrimRight(raw, "\r\n")}), err
}

func (s *Store) present(ctx context.Context, project, name string) (string, error) {
	from, ok := s.settings.Current().Secrets[name]
	if !ok {
		return s.sealed.read(project, name)
	}
	if !slices.Contains(from.Projects, project) {
		return "", ErrUnknown
	}
	return s.text(ctx, name, from)
}

// asText returns a secret in UTF-8, without a byte order mark and without trailing line ends.
// Private keys get LF line ends, because OpenSSH rejects CRLF.
func asText(raw string) string {
	text := strings.TrimRight(string(source.UTF8([]byte(raw))), "\r\n")
	if strings.HasSuffix(text, "PRIVATE KEY-----") {
		return strings.ReplaceAll(text, "\r\n", "\n")
	}
	return text
}

// Own returns a secret that the server's settings name for the server itself.
func (s *Store) Own(ctx context.Context, name string) (string, error) {
	if from, ok := s.settings.Current().Secrets[name]; ok {
		raw, err := s.text(ctx, name, from)
		return asText(raw), err
	}
	all, err := s.sealed.All()
	if e, ok := all[name]; ok {
		return asText(string(e.Text)), nil
	}
	return "", fmt.Errorf("the secret %s cannot be read: %w", name, cmp.Or(err, ErrUnknown))
}

func (s *Store) text(ctx context.Context, name string, from settings.Secret) (string, error) {
	var text string
	var err error
	switch {
	case from.File != "":
		var b []byte
		b, err = readPrivate(absolute(s.dir, from.File), s.settings)
		text = string(b)
	case len(from.Command) > 0:
		text, err = s.command(ctx, name, from.Command)
	default:
		if text = s.variable(from.Variable); text == "" {
			err = fmt.Errorf("%s is not set in the server's environment", from.Variable)
		}
	}
	if asText(text) == "" && err == nil {
		err = errors.New("it is empty")
	}
	if err != nil {
		return "", fmt.Errorf("the secret %s cannot be read: %w", name, err)
	}
	return text, nil
}

func (s *Store) variable(name string) string {
	for _, kv := range s.environ {
		if text, ok := strings.CutPrefix(kv, name+"="); ok {
			return text
		}
	}
	return ""
}

// Check returns the errors of reading the sealed secrets with their key, and the files of secrets,
// so that they are known before a job needs one. It runs no commands.
func (s *Store) Check(ctx context.Context) (sealed, files error) {
	_, sealed = s.sealed.All()
	if sealed == nil { // without sealed secrets, that has not read the key
		if _, sealed = s.sealed.identity(); errors.Is(sealed, fs.ErrNotExist) {
			sealed = nil
		}
	}
	var errs []error
	all := s.settings.Current().Secrets
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name].File != "" {
			_, err := s.text(ctx, name, all[name])
			errs = append(errs, err)
		}
	}
	return sealed, errors.Join(errs...)
}

// Environ is the environment of the server without the variables that are secrets.
func (s *Store) Environ() []string {
	secret := s.settings.Current().SecretVariables()
	return slices.DeleteFunc(slices.Clone(s.environ), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return slices.Contains(secret, name)
	})
}

// cachedOutput is the cached output of a command.
type cachedOutput struct {
	turn  chan struct{} // full while the command runs; it guards text, err and at
	words []string      // of the command
	text  string
	err   error
	at    time.Time

	changed time.Time // when text last changed; Store.mu guards it
}
