package browser

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/e2e/harness"
)

var pictures = flag.Bool("pictures", false, "write the pictures of the manual")

// TestPictures writes docs/images from real runs of public roles.
func TestPictures(t *testing.T) {
	if !*pictures {
		t.Skip("only with -pictures")
	}
	s, fleet := NewFleetSite(t)
	if !fleet.PublicRoles {
		t.Fatal("expected the public roles in .cache/roles")
	}
	s.look(1280, "light")
	for name, path := range map[string]string{"fleet": "/", "run": "/runs/" + fleet.Failed + "/log"} {
		s.Open(path)
		s.screenshot(filepath.Join(harness.Root(t), "docs", "images", name+".png"))
	}
}

// screenshot writes the whole page to a PNG file.
func (s *Site) screenshot(file string) {
	s.t.Helper()
	png, err := chromedp.Run(s.Ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o755)
	}
	if err == nil {
		err = os.WriteFile(file, png, 0o644)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}
