package home

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// departureFile names the boot in which the host has told a server that it leaves.
func departureFile(h Home, relay ed25519.PublicKey) string {
	return h.Path(fmt.Sprintf("left-%.8x", []byte(relay)))
}

// currentBoot identifies this boot. A container may have the boot ID of its machine, so the start
// time of the first process counts too.
func currentBoot() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // either is enough
	stat, _ := os.ReadFile("/proc/1/stat")
	const startField = 19 // after the name
	start := ""
	if fields := strings.Fields(string(stat)[strings.LastIndexByte(string(stat), ')')+1:]); len(fields) > startField {
		start = fields[startField]
	}
	return strings.TrimSpace(string(id)) + " " + start + "\n"
}

// SaveDeparture keeps the agent from connecting to a server until the next boot.
func SaveDeparture(h Home, relay ed25519.PublicKey) error {
	return writeFile(departureFile(h, relay), []byte(currentBoot()))
}

// Departure reports whether the host has left a server, and whether that was in this boot.
func Departure(h Home, relay ed25519.PublicKey) (left, thisBoot bool) {
	boot, err := os.ReadFile(departureFile(h, relay))
	return err == nil, err == nil && string(boot) == currentBoot()
}

// ForgetDeparture lets the agent connect to a server again.
func ForgetDeparture(h Home, relay ed25519.PublicKey) error {
	if err := os.Remove(departureFile(h, relay)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
