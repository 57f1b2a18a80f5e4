package system

import (
	"context"
	"strings"
)

// listExtension prints a marker first, since PHP writes its warnings to the same stream.
const listExtension = `$e = new ReflectionExtension($argv[1]);
echo "names: ", implode(" ", array_merge(array_keys($e->getFunctions()), $e->getClassNames()));`

// PHPNames returns the functions and classes of an extension. known is false unless the program
// php has loaded it.
func PHPNames(ctx context.Context, extension string) (names []string, known bool) {
	if extension == "opcache" {
		extension = "Zend OPcache"
	}

	out, err := query(ctx, "php", "-r", listExtension, "--", extension)
	_, list, found := strings.Cut(out, "names:")
	return strings.Fields(list), found && err == nil
}
