package browser

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"volant/internal/testwait"
)

var pictures = flag.Bool("pictures", false, "write the pictures of the manual anew")

// TestPictures writes docs/images, which the manual shows.
func TestPictures(t *testing.T) {
	if !*pictures {
		t.Skip("only with -pictures")
	}
	s := NewSite(t)
	s.look(1280, "light")
	s.Login()
	s.says("The replica is 4 hours behind")
	for name, path := range map[string]string{"fleet": "/", "run": "/runs/" + s.runs[len(s.runs)-4]} {
		s.Open(path)
		testwait.Until(t, "the script to show times in the zone of the browser", func() bool {
			loaded, _ := chromedp.Run(s.Ctx, chromedp.Evaluate[bool]("document.readyState == 'complete'"))
			return loaded
		})
		png, err := chromedp.Run(s.Ctx, chromedp.FullScreenshot(100))
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join("..", "..", "docs", "images")
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
