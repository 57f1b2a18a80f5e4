package undo

import (
	"os"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

func TestApplyChangesNothingThatItCannotSave(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	l, _ := trackedLab(t, "1")
	l.Env = append(l.Env, "VOLANT_UNDO_MAX_SIZE=1MiB")
	dir, large := t.TempDir(), strings.Repeat("x", 2<<20)
	putFile(t, dir+"/large", large)
	putFile(t, dir+"/small", "old")
	l.File("site.yml", "- hosts: all\n  tasks:\n    - copy: {dest: "+dir+"/small, content: new}\n    - copy: {dest: "+dir+"/large, content: new}\n")
	site := "site.yml -i " + l.Inventory()

	wantVolant(l, "plan --out site.plan "+site, 0)
	wantVolant(l, "apply site.plan", 2, "must remain undoable", dir+"/large", "VOLANT_UNDO=off")
	wantFile(t, dir+"/large", large)
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 2 {
		t.Errorf("expected no temporary file, got %v (%v)", entries, err)
	}
	wantVolant(l, "undo last", 0, "undone: h1")
	wantFile(t, dir+"/small", "old")

	wantVolant(l, "playbook "+site, 0, "h1: Undo cannot restore "+dir+"/large")
	wantFile(t, dir+"/large", "new")
}
