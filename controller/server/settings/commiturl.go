package settings

import (
	"errors"
	"net/url"
	"strings"

	"volant/internal/forge"
)

// CommitURL is the web address of a project's commits, with forge.Placeholder for the hash.
type CommitURL string

// UnmarshalText implements encoding.TextUnmarshaler. Its error does not quote the text, which may have a password.
func (c *CommitURL) UnmarshalText(text []byte) error {
	*c = CommitURL(text)
	u, err := url.Parse(string(text))
	if err != nil || len(text) > 1000 || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || !strings.Contains(string(text), forge.Placeholder) {
		return errors.New("expected an HTTP or HTTPS URL that contains " + forge.Placeholder + " and no credentials")
	}
	return nil
}
