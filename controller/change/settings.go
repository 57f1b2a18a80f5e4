package change

import (
	"path"
	"slices"
	"time"

	"filippo.io/age"

	"volant/controller/project/config"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/timespan"
)

// maxListed bounds the tracked directories and the recipients, which every sub-task carries.
const maxListed = 32

// Settings are the validated settings undo_*.
type Settings struct {
	MaxAge     time.Duration
	MaxBytes   int64
	Tracked    []string
	Recipients []string // of undo_recipients
}

// ReadSettings validates the settings. Its errors are configuration errors.
func ReadSettings(c *config.Config) (*Settings, error) {
	s := &Settings{}
	var ok bool
	text := c.String("VOLANT_UNDO_MAX_AGE")
	if s.MaxAge, ok = timespan.Parse(text); !ok {
		return nil, invalid("undo_max_age is %q. It must be a duration from 1s to 3650d, such as 14d or 36h.", text)
	}
	text = c.String("VOLANT_UNDO_MAX_SIZE")
	if s.MaxBytes, ok = config.ParseSize(text); !ok {
		return nil, invalid("undo_max_size is %q. It must be a number of bytes or a size such as 256MiB or 1GB.", text)
	}
	for _, dir := range c.Strings("VOLANT_UNDO_TRACKED") {
		if dir == "" {
			continue
		}
		if !path.IsAbs(dir) || path.Clean(dir) == "/" {
			return nil, invalid("undo_tracked has %q. It must list absolute paths of directories other than /, separated by commas.", dir)
		}
		if dir = path.Clean(dir); !slices.Contains(s.Tracked, dir) {
			s.Tracked = append(s.Tracked, dir)
		}
	}
	for i, text := range c.Strings("VOLANT_UNDO_RECIPIENTS") {
		if text == "" {
			continue
		}
		if _, err := age.ParseX25519Recipient(text); err != nil { // it may be a private key, so it is not quoted
			return nil, invalid("Entry %d of undo_recipients is not an age public key (age1...).", i+1)
		}
		s.Recipients = append(s.Recipients, text)
	}
	if len(s.Tracked) > maxListed || len(s.Recipients) > maxListed {
		return nil, invalid("undo_tracked and undo_recipients can each have at most %d entries.", maxListed)
	}
	return s, nil
}

func invalid(format string, args ...any) error {
	return usererr.New(usererr.Options, value.Pos{}, format, args...)
}

// SaveLimit returns wire.UndoRequest.SaveLimit for an undo with this configuration.
func SaveLimit(c *config.Config) (int64, error) {
	if !c.Bool("VOLANT_UNDO") {
		return -1, nil
	}

	s, err := ReadSettings(c)
	if err != nil {
		return 0, err
	}
	return s.MaxBytes, nil
}
