package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParseFindsRemoteFileSystems(t *testing.T) {
	got := remoteOf(parseAll(`1 0 0:1 / / rw - fuse.fuse-overlayfs overlay rw
2 1 0:2 / /home rw shared:1 - nfs4 server:/home rw
3 1 0:3 / /mnt/a\040b rw - fuse.sshfs me@server: rw
4 1 0:4 / /proc/sys/fs/binfmt_misc rw - autofs systemd-1 rw
5 1 0:5 / /system rw - autofs systemd-1 rw
6 1 8:1 / /srv rw - ext4 /dev/sda1 rw
7 1 0:6 / /mnt/connections rw - fusectl fusectl rw
malformed - nfs
`))
	if want := (Remote{"/home", "/mnt/a b", "/system"}); !slices.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}

func TestMountPointsAreDecodedOnce(t *testing.T) {
	got := parseAll(`1 0 0:1 / /a\040b\011c\012d\134040 rw - tmpfs tmpfs rw`)
	if want := []Mount{{"/a b\tc\nd\\040", "tmpfs"}}; !slices.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}

func TestParseContinuesAfterAMalformedLine(t *testing.T) {
	got := Parse(`malformed - nfs
7 1 8:2 /a\040b /mnt ro shared:1 master:2 - tmpfs  rw,size=4k
`)
	want := Entry{
		ID: 7, Parent: 1, Major: 8, Minor: 2, Root: "/a b", Mountpoint: "/mnt", Options: "ro",
		Optional: "shared:1 master:2", FSType: "tmpfs", VFSOptions: "rw,size=4k",
	}
	if len(got) != 1 {
		t.Fatalf("got %d entries, expected 1", len(got))
	}
	if *got[0] != want {
		t.Errorf("got %+v, expected %+v", *got[0], want)
	}
}

func TestPathsAreFollowedUpToTheMountPoint(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, target := range map[string]string{"absolute": dir + "/mnt/nfs", "relative": "./mnt/../absolute/x", "parent": "mnt", "loop": "loop"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	r := Remote{dir + "/mnt/nfs"}
	for name, want := range map[string][2]bool{
		"mnt/nfs": {true, true}, "mnt//nfs/a/b": {true, true}, "mnt/nfs/../x": {true, true}, "absolute/a": {true, true},
		"relative": {true, true}, "parent/nfs": {true, true}, "parent": {false, true}, "mnt/": {false, true},
		"mnt/nfs2": {}, "mn": {}, "loop/x": {},
	} {
		if got := [2]bool{r.Holds(dir + "/" + name), r.Within(dir + "/" + name)}; got != want {
			t.Errorf("%s: Holds and Within are %v, expected %v", name, got, want)
		}
	}
}
