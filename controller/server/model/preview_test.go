package model

import "testing"

func TestRefusalWithoutACheckNamesNoPreview(t *testing.T) {
	for check, want := range map[string]string{
		"":    "The project has changed since the request was shown. Nothing was run. Review the request again.",
		"run": "The project has changed since the preview. Nothing was run. The previewed revision is not available. Preview the run again.",
	} {
		if got := (&PreviewError{Mismatch: MismatchProject, Check: check}).Error(); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}
