package undo

import "testing"

func TestRepliesAboutPersistence(t *testing.T) {
	reply := func(changes, appendOnly, save string) string {
		info := "# Persistence\r\nrdb_changes_since_last_save:" + changes + "\r\naof_enabled:" + appendOnly + "\r\n"
		return info + "\r\n*2\r\n$4\r\nsave\r\n" + save + "\r\n+OK\r\n"
	}
	for _, c := range []struct {
		reply               string
		saved, savesNothing bool
	}{
		{reply("0", "0", "$4\r\n60 1"), true, false},
		{reply("10", "0", "$4\r\n60 1"), false, false},
		{reply("10", "0", "$0\r\n"), false, true},
		{reply("10", "1", "$0\r\n"), false, false},
		{"-NOAUTH Authentication required.\r\n", false, false},
	} {
		if allSaved(c.reply) != c.saved || savesNothing(c.reply) != c.savesNothing {
			t.Errorf("%q: expected all saved: %v, and saves nothing: %v", c.reply, c.saved, c.savesNothing)
		}
	}
}
