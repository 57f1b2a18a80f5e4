package inventory

import (
	"bytes"
	"path/filepath"
	"slices"
	"unicode/utf8"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/source"
)

// encodingError returns an error that ends the run if an unreadable source is text in another encoding
// than UTF-8. ansible-core would continue without its hosts. It returns nil for other files, such as
// an image in an inventory directory.
func (inv *Inventory) encodingError(path string) error {
	data, _, err := inv.opt.Files.Read(path)
	if err != nil {
		return nil //nolint:nilerr // what could not be read has been warned of
	}
	what := ""
	switch {
	case source.Wide(data):
		what = "UTF-16 or UTF-32 text"
	case !utf8.Valid(data) && !bytes.ContainsRune(data, 0) && slices.Contains([]string{".yml", ".yaml", ".json", ".toml"}, filepath.Ext(path)):
		what = "not UTF-8 text"
	default:
		return nil
	}
	return usererr.New(usererr.Parser, value.Pos{File: path}, "The inventory source %s cannot be read: it is %s.", value.Repr(path), what).
		WithHelp("Save this file as UTF-8.")
}
