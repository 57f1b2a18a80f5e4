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
	images := filepath.Join(harness.Root(t), "docs", "images")
	s.do(chromedp.EmulateViewport(1280, 1040))
	s.Open("/")
	s.save(filepath.Join(images, "fleet.png"), chromedp.CaptureScreenshot())
	s.do(chromedp.EmulateViewport(1280, 1240))
	s.Open("/runs/" + fleet.Failed + "/log")
	s.click("Play: Base system") // folds it
	s.save(filepath.Join(images, "run.png"), chromedp.CaptureScreenshot())
}

// screenshot writes the whole page to a PNG file.
func (s *Site) screenshot(file string) {
	s.t.Helper()
	s.save(file, chromedp.FullScreenshot(100))
}

func (s *Site) save(file string, capture chromedp.Action[[]byte]) {
	s.t.Helper()
	png, err := chromedp.Run(s.Ctx, capture)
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
