package home

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
)

// LingeringOff reports whether this user's services are known to end after the last logout.
func LingeringOff() bool {
	me, err := user.Current()
	if err != nil {
		return false
	}
	_, err = os.Stat(filepath.Join(lingerDir, me.Username))
	return errors.Is(err, fs.ErrNotExist)
}

// lostLingering reports whether systemd will stop a unit of this kind after the last logout.
func lostLingering(kind string) bool { return kind == unitUser && LingeringOff() }

// cannotLinger reports whether the unit is installed, but lingering was disabled since and cannot
// be enabled again.
func (u *unit) cannotLinger(ctx context.Context) bool {
	_, err := os.Stat(u.file)
	return err == nil && lostLingering(u.kind) && u.linger(ctx) != nil
}

// canMoveTo reports whether lingering was enabled after the agent started without the unit u.
// Both may be nil.
func (s *Serving) canMoveTo(u *unit) bool {
	if s == nil || u == nil {
		return false
	}
	return s.Unit == "" && u.kind == unitUser && s.LingeringOff && !LingeringOff()
}
