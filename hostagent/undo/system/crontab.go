package system

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strconv"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// crontabKind is a user's table as crontab(1) lists it.
type crontabKind struct{}

func (crontabKind) Reversal() wire.Reversal { return wire.ReversalExact }

// ownName returns the name of this process's user, or its number.
func ownName() string {
	id := strconv.Itoa(os.Getuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

func crontabCommand(name, option string) []string {
	if name == ownName() { // only root may use -u
		return []string{"crontab", option}
	}
	return []string{"crontab", "-u", name, option}
}

func (crontabKind) Read(ctx context.Context, name string, content io.Writer) (resource.State, error) {
	table, err := query(ctx, crontabCommand(name, "-l")...)
	if exit, ok := errors.AsType[*exitError](err); ok {
		for _, absent := range []string{"no crontab", "unknown", "No such file"} {
			if strings.Contains(exit.stderr, absent) {
				return resource.State{}, nil
			}
		}
	}
	if errors.Is(err, os.ErrNotExist) { // cron is not installed
		return resource.State{}, nil
	}
	if err == nil && content != nil {
		_, err = io.WriteString(content, table)
	}
	sum := sha256.Sum256([]byte(table))
	return resource.State{Data: sum[:], Summary: fmt.Sprintf("%d bytes", len(table))}, err
}

func (crontabKind) Restore(ctx context.Context, r resource.Restoration) error {
	if r.Check {
		return nil
	}
	if !r.To.Exists() {
		return act(ctx, crontabCommand(r.Name, "-r")...)
	}
	table, err := readAll(r.Content)
	if err != nil {
		return fmt.Errorf("reading the saved crontab: %w", err)
	}
	if sum := sha256.Sum256(table); !bytes.Equal(sum[:], r.To.Data) {
		return errors.New("the saved crontab is damaged")
	}
	_, err = run(ctx, table, crontabCommand(r.Name, "-")...)
	return err
}
