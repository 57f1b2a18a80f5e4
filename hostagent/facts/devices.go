package facts

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"volant/controller/project/compat"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// links are names of block devices by kind of link and device.
type links map[string]map[string][]string

// kinds returns the kinds of links in the order ansible-core lists them.
func (l links) kinds() []string {
	if l["paths"] != nil {
		return []string{"ids", "uuids", "labels", "paths", "masters"}
	}
	return []string{"ids", "uuids", "labels", "masters"}
}

func (l links) of(device string) *value.Dict {
	d := value.NewDict(4)
	for _, kind := range l.kinds() {
		d.Set(kind, value.Strings(l[kind][device]...))
	}
	return d
}

func (l links) facts() *value.Dict {
	d := value.NewDict(4)
	for _, kind := range l.kinds() {
		devices := value.NewDict(len(l[kind]))
		names := make([]string, 0, len(l[kind]))
		for n := range l[kind] {
			names = append(names, n)
		}
		sort.Strings(names)
		for _, n := range names {
			devices.Set(n, value.Strings(l[kind][n]...))
		}
		d.Set(kind, devices)
	}
	return d
}

// deviceLinks reads /dev/disk and who is built on whom.
func deviceLinks(block sysDir, disks []string, core compat.Behavior) links {
	l := links{}
	dirs := map[string]string{"ids": "/dev/disk/by-id", "uuids": "/dev/disk/by-uuid", "labels": "/dev/disk/by-label"}
	if core.Has(compat.DevicePathLinks) {
		dirs["paths"] = "/dev/disk/by-path"
	}
	for kind, dir := range dirs {
		l[kind] = map[string][]string{}
		entries, _ := os.ReadDir(dir) // sorted by name
		for _, e := range entries {
			if target, err := os.Readlink(filepath.Join(dir, e.Name())); err == nil {
				device := filepath.Base(target)
				l[kind][device] = append(l[kind][device], e.Name())
			}
		}
	}
	l["masters"] = map[string][]string{}
	for _, disk := range slices.Sorted(slices.Values(disks)) {
		for _, slave := range block.list(disk + "/slaves") {
			l["masters"][slave] = append(l["masters"][slave], disk)
		}
	}
	return l
}

var (
	pciPath   = lazyregexp.New(`^.+/([a-f0-9]{4}:[a-f0-9]{2}:[0|1][a-f0-9]\.[0-7])/`)
	scheduler = lazyregexp.New(`^.*?(\[(.*)\])`)
	sgSerial  = lazyregexp.New(`(?:Unit serial|Serial) number:\s+(\w+)`)
)

// blockDevices describes every disk and its partitions, loop devices included.
func blockDevices(r *run) (*value.Dict, error) {
	block := openSysDir("/sys/block")
	defer block.close()
	if block == noSysDir {
		return value.DictOf("devices", value.NewDict(0)), nil // as ansible-core
	}
	entries := block.list(".")
	wwns := map[string]string{}
	byID, _ := os.ReadDir("/dev/disk/by-id")
	for _, e := range byID {
		if wwn, ok := strings.CutPrefix(e.Name(), "wwn-"); ok {
			if target, err := os.Readlink("/dev/disk/by-id/" + e.Name()); err == nil {
				wwns[filepath.Base(target)] = wwn
			}
		}
	}
	all := deviceLinks(block, entries, r.host.Core)
	devices := value.NewDict(len(entries))
	sgInq := r.tool("sg_inq")
	var pci func() string
	pci = func() string {
		text := ""
		if lspci := r.tool("lspci"); lspci != "" {
			text, _ = r.cachedCommand(pciState(), lspci, "-D")
		}
		pci = func() string { return text }
		return text
	}
	for _, e := range entries {
		d, target, err := r.blockDevice(e, all, sgInq)
		if err != nil {
			return nil, fmt.Errorf("disk %s: %w", e, err)
		}
		if d == nil {
			continue
		}
		name := filepath.Base(target)
		if wwn, ok := wwns[name]; ok {
			d.Set("wwn", wwn)
		}
		d.Set("host", "")
		if m := pciPath.FindStringSubmatch("/sys/block/" + target); m != nil {
			for _, line := range strings.Split(pci(), "\n") {
				if rest, ok := strings.CutPrefix(line, m[1]); ok && rest != "" && (rest[0] == ' ' || rest[0] == '\t') {
					d.Set("host", rest[1:])
				}
			}
		}
		devices.Set(name, d)
	}
	return value.DictOf("devices", devices, "device_links", all.facts()), nil
}

// blockDevice returns the facts of a disk, and its directory relative to /sys/block.
func (r *run) blockDevice(block string, all links, sgInq string) (*value.Dict, string, error) {
	virtual := int64(1)
	target, err := os.Readlink("/sys/block/" + block)
	if err != nil {
		info, statErr := os.Lstat("/sys/block/" + block)
		if statErr != nil || !info.IsDir() {
			return nil, "", nil
		}
		target = block // a kernel that has directories here
		entries, _ := os.ReadDir("/sys/block/" + block)
		for _, e := range entries {
			if strings.Contains(e.Name(), "device") {
				virtual = 0
			}
		}
	}
	dir := openSysDir(filepath.Join("/sys/block", target))
	defer dir.close()
	device := dir.sub("device")
	defer device.close()
	d := value.DictOf("virtual", virtual, "links", all.of(block))
	for _, key := range []string{"vendor", "model", "sas_address", "sas_device_handle"} {
		d.Set(key, device.content(key))
	}
	serial := ""
	if sgInq != "" {
		if out, ok := r.command(sgInq, "/dev/"+block); ok {
			if m := sgSerial.FindStringSubmatch(out); m != nil {
				serial = m[1]
			}
		}
	} else {
		serial = device.read("serial")
	}
	if serial != "" {
		d.Set("serial", serial)
	}
	d.Set("removable", dir.content("removable"))
	if dir.read("queue/discard_max_hw_bytes") == "0" && !r.host.OldDisks {
		d.Set("support_discard", "0")
	} else {
		d.Set("support_discard", dir.content("queue/discard_granularity"))
	}
	parts, err := partitions(dir, filepath.Base(target), all)
	if err != nil {
		return nil, "", err
	}
	d.Set("partitions", parts)
	d.Set("rotational", dir.content("queue/rotational"))
	mode := ""
	if m := scheduler.FindStringSubmatch(dir.read("queue/scheduler")); m != nil {
		mode = m[2]
	}
	d.Set("scheduler_mode", mode)
	if err := sizes(d, dir, nil); err != nil {
		return nil, "", err
	}
	if r.host.OldDisks {
		d.Set("sectors", dir.content("size"))
		for name, part := range parts.All() {
			part.(*value.Dict).Set("sectors", dir.content(value.Str(name)+"/size"))
		}
	}
	d.Set("holders", holders(dir))
	return d, target, nil
}

// sizes sets sectors, sectorsize and size; missing is what an absent size is.
func sizes(d *value.Dict, dir sysDir, missing any) error {
	var sector any = dir.read("queue/logical_block_size")
	if sector == "" {
		sector = any(int64(512))
		if s := dir.read("queue/hw_sector_size"); s != "" {
			sector = s
		}
	}
	d.Set("sectorsize", sector)
	bytes := int64(512)
	if s, ok := sector.(string); ok {
		n, err := strconv.ParseInt(s, 10, 64)
		if err != nil || n <= 0 {
			return fmt.Errorf("reading the sector size: %q", s)
		}
		bytes = n
	}
	text := dir.read("size")
	if text == "" && missing == nil {
		return errors.New("the device reports no size")
	}
	n := int64(0)
	if text != "" {
		var err error
		if n, err = strconv.ParseInt(text, 10, 64); err != nil {
			return fmt.Errorf("reading the size: %w", err)
		}
	}
	sectors := n * 512 / bytes
	d.Set("sectors", sectors)
	d.Set("size", humanSize(float64(sectors)*float64(bytes)))
	return nil
}

func partitions(dir sysDir, disk string, all links) (*value.Dict, error) {
	out := value.NewDict(4)
	pattern := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(regexp.QuoteMeta(disk) + `[p]?\d+`) })
	for _, entry := range dir.list(".") {
		if !strings.Contains(entry, disk) {
			continue
		}
		if name := pattern().FindString(entry); name != "" {
			p, err := partition(dir, name, all)
			if err != nil {
				return nil, fmt.Errorf("partition %s: %w", name, err)
			}
			out.Set(name, p)
		}
	}
	return out, nil
}

func partition(disk sysDir, name string, all links) (*value.Dict, error) {
	dir := disk.sub(name)
	defer dir.close()
	p := value.DictOf("links", all.of(name), "start", cmp.Or[any](dir.content("start"), int64(0)))
	if err := sizes(p, dir, int64(0)); err != nil {
		return nil, err
	}
	var uuid any
	if uuids := all["uuids"][name]; len(uuids) > 0 {
		uuid = uuids[0]
	}
	p.Set("uuid", uuid)
	p.Set("holders", holders(dir))
	return p, nil
}

// holders are the device-mapper names built on a device.
func holders(dir sysDir) *value.List {
	l := value.ListOf()
	for _, name := range dir.list("holders") {
		if strings.HasPrefix(name, "dm-") {
			l.Items = append(l.Items, cmp.Or(dir.read("holders/"+name+"/dm/name"), name))
		}
	}
	return l
}

// humanSize is ansible-core's bytes_to_human.
func humanSize(n float64) string {
	for _, s := range []struct {
		unit  string
		limit float64
	}{{"YB", 1 << 80}, {"ZB", 1 << 70}, {"EB", 1 << 60}, {"PB", 1 << 50}, {"TB", 1 << 40}, {"GB", 1 << 30}, {"MB", 1 << 20}, {"KB", 1 << 10}} {
		if n >= s.limit {
			return fmt.Sprintf("%.2f %s", n/s.limit, s.unit)
		}
	}
	return fmt.Sprintf("%.2f Bytes", n)
}
