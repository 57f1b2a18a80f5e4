package agentmain

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/limits"
	"volant/hostagent/proc"
	"volant/wire"
	"volant/wire/session"
)

type statusCmd struct {
	homeFlag
	JSON bool `help:"Print JSON."`
}

// Run implements the command; it fails when nothing serves.
func (c *statusCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	s := h.Serving()
	if s == nil {
		s = home.Displaced(h)
	}
	list, kerr := h.Controllers()
	if c.JSON {
		enc := json.NewEncoder(os.Stdout)
		enc.SetIndent("", "  ")
		if err := enc.Encode(map[string]any{"home": h, "serving": s, "controllers": list}); err != nil {
			return err
		}
	} else if s != nil {
		fmt.Printf("home      %s\npid       %d, since %s\nversion   %s, protocol %d\nlistens   UDP %s port %d\nkey       %s\n",
			h, s.PID, s.Since.Format(time.RFC3339), s.Version, s.Protocol, s.Listen, s.Port, session.Fingerprint(s.Agent))
		printLimits(s.Limits)
		printKeys(list)
	}
	if s == nil {
		return errors.Join(fmt.Errorf("no agent is running in %s", h), kerr)
	}
	return kerr
}

func printLimits(l limits.Limits) {
	if l == (limits.Limits{}) { // an earlier release serves
		return
	}
	memory := "unlimited"
	if l.Memory > 0 {
		memory = fmt.Sprintf("%d MiB", l.Memory>>20)
	}
	fmt.Printf("limits    CPUs %d, memory %s\n", l.CPUs, memory)
}

func printKeys(list []home.Controller) {
	for _, k := range list {
		fmt.Printf("serves    %s %s, until %s\n", session.Fingerprint(k.Key), k.Name, k.Expires.Format(time.RFC3339))
	}
}

type keysCmd struct {
	homeFlag
	Revoke string `help:"Revoke the controller with this fingerprint or name, or all." placeholder:"KEY"`
}

// Run implements the command.
func (c *keysCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	if c.Revoke != "" {
		n := 0
		err := h.Revoke(func(k home.Controller) bool {
			hit := c.Revoke == "all" || c.Revoke == k.Name || c.Revoke == session.Fingerprint(k.Key)
			if hit {
				n++
			}
			return hit
		})
		if err != nil {
			return err
		}
		if n == 0 {
			return fmt.Errorf("controller %q is not authorized; volant-agent keys lists the controllers", c.Revoke)
		}
	}
	list, err := h.Controllers()
	printKeys(list)
	return err
}

type versionCmd struct {
	Short  bool `help:"Print only the version number."`
	Digest bool `help:"Print the SHA-256 digest of this executable."`
}

// Run implements the command.
func (c *versionCmd) Run() error {
	switch {
	case c.Digest:
		digest, err := ownDigest()
		if err != nil {
			return err
		}
		fmt.Println(digest)
	case c.Short:
		fmt.Println(wire.Release())
	default:
		fmt.Printf("volant-agent %s, protocol %d\n", wire.Release(), wire.Version)
	}
	return nil
}

// ownDigest returns the SHA-256 digest of this executable, in hexadecimal.
func ownDigest() (string, error) {
	exe, err := proc.Executable()
	if err != nil {
		return "", fmt.Errorf("locating the executable: %w", err)
	}
	return programDigest(exe)
}

func programDigest(exe string) (string, error) {
	f, err := os.Open(exe)
	if err != nil {
		return "", fmt.Errorf("reading this executable: %w", err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return "", fmt.Errorf("reading this executable: %w", err)
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
