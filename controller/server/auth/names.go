package auth

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Mistake is an error that whoever typed something can put right. Its text is shown
// beside the form.
type Mistake string

// Error implements error.
func (m Mistake) Error() string { return string(m) }

func mistake(format string, args ...any) error { return Mistake(fmt.Sprintf(format, args...)) }

const maxName = 64

// NameOf is the form in which the name of a person is kept: names that differ in capital
// letters alone are the same.
func NameOf(typed string) (string, error) {
	if len(typed) > 8*maxName { // before it is worked on
		return "", mistake("A name has at most %d characters.", maxName)
	}
	name := strings.ToLower(norm.NFKC.String(strings.TrimSpace(typed)))
	n := utf8.RuneCountInString(name)
	switch {
	case n == 0:
		return "", mistake("A name is missing.")
	case n > maxName:
		return "", mistake("A name has at most %d characters.", maxName)
	case strings.ContainsFunc(name, func(r rune) bool { return !inName(r) }):
		return "", mistake("A name consists of letters, digits and . _ - + @.")
	case strings.IndexFunc(name, letterOrDigit) != 0:
		return "", mistake("A name begins with a letter or a digit.")
	}
	return name, nil
}

func letterOrDigit(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

func inName(r rune) bool {
	return r != utf8.RuneError && (letterOrDigit(r) || strings.ContainsRune("._-+@", r))
}

const (
	minPassword = 12
	maxPassword = 1000 // bytes
	minVariety  = 5    // different characters
)

// common are passwords of the lists that are tried first. Shorter ones are refused
// anyhow.
var common = []string{
	"password1234", "passwordpassword", "password12345", "password123456", "123456789012", "1234567890123", "123456789123", "qwertyuiop12", "qwertyuiop123",
	"qwertyuiopasdf", "1q2w3e4r5t6y", "1qaz2wsx3edc", "administrator", "administrator1", "adminadminadmin", "letmeinletmein", "iloveyou1234", "changemechangeme",
	"changeme1234", "welcome12345", "welcome123456", "ansibleansible", "correcthorsebatterystaple",
}

// checkPassword tells whether a person of this name may have the password.
func checkPassword(name, password string) error {
	kinds := map[rune]bool{}
	for _, r := range password {
		if kinds[r] = true; len(kinds) >= minVariety {
			break
		}
	}
	low := strings.ToLower(password)
	switch {
	case utf8.RuneCountInString(password) < minPassword:
		return mistake("A password has at least %d characters. A few words make a good one.", minPassword)
	case len(password) > maxPassword:
		return mistake("A password has at most %d characters.", maxPassword)
	case len(kinds) < minVariety:
		return mistake("This password is the same few characters over and over.")
	case strings.Trim(strings.ReplaceAll(low, name, ""), "0123456789 .-_!") == "":
		return mistake("This password is the name.")
	}
	if slices.Contains(common, low) {
		return mistake("This password is one of the first that others would try.")
	}
	return nil
}
