package auth

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// InputError is an error that the user can correct. Its text is shown beside the form.
type InputError string

// Error implements error.
func (e InputError) Error() string { return string(e) }

func inputErrorf(format string, args ...any) error { return InputError(fmt.Sprintf(format, args...)) }

func isInputError(err error) bool { return errors.As(err, new(InputError)) }

// reservedNames stand for the server, or for no user, in runs and in the audit log.
var reservedNames = []string{"schedule", "scheduler", "push", "watch", "remediation", "convergence", "alert", "webhook", "retry", "system", "somebody", "anonymous"}

// checkNewName refuses a name that only existing users may have.
func checkNewName(name string) error {
	if slices.Contains(reservedNames, name) {
		return inputErrorf("The name %s is reserved for the server. Choose another one.", name)
	}
	return nil
}

const maxName = 64

// NameOf returns the stored form of a username. Names that differ only in case are the same.
func NameOf(typed string) (string, error) {
	if len(typed) > 8*maxName { // before it is processed
		return "", inputErrorf("The name must be at most %d characters long.", maxName)
	}
	name := strings.ToLower(norm.NFKC.String(strings.TrimSpace(typed)))
	n := utf8.RuneCountInString(name)
	switch {
	case n == 0:
		return "", inputErrorf("Enter a name.")
	case n > maxName:
		return "", inputErrorf("The name must be at most %d characters long.", maxName)
	case strings.ContainsFunc(name, func(r rune) bool { return !inName(r) }):
		return "", inputErrorf("The name can contain only letters, digits and . _ - + @.")
	case strings.IndexFunc(name, letterOrDigit) != 0:
		return "", inputErrorf("The name must start with a letter or a digit.")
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

// common are passwords that attackers try first. Shorter ones are refused for their length.
var common = []string{
	"password1234", "passwordpassword", "password12345", "password123456", "123456789012", "1234567890123", "123456789123", "qwertyuiop12", "qwertyuiop123",
	"qwertyuiopasdf", "1q2w3e4r5t6y", "1qaz2wsx3edc", "administrator", "administrator1", "adminadminadmin", "letmeinletmein", "iloveyou1234", "changemechangeme",
	"changeme1234", "welcome12345", "welcome123456", "ansibleansible", "correcthorsebatterystaple",
}

// checkPassword reports whether a user of this name may have the password.
func checkPassword(name, password string) error {
	kinds := map[rune]bool{}
	for _, r := range password {
		kinds[r] = true
		if len(kinds) >= minVariety {
			break
		}
	}
	low := strings.ToLower(password)
	switch {
	case utf8.RuneCountInString(password) < minPassword:
		return inputErrorf("The password must be at least %d characters long. A phrase of several words works well.", minPassword)
	case len(password) > maxPassword:
		return inputErrorf("The password must be at most %d characters long.", maxPassword)
	case len(kinds) < minVariety:
		return inputErrorf("The password is too repetitive. Choose another one.")
	case strings.Trim(strings.ReplaceAll(low, name, ""), "0123456789 .-_!") == "":
		return inputErrorf("The password must differ from the username.")
	case slices.Contains(common, low):
		return inputErrorf("The password is too common. Choose another one.")
	}
	return nil
}

// Status returns the HTTP status of the error in an API response.
func (e InputError) Status() int {
	switch e {
	case errToken:
		return http.StatusForbidden
	case ErrNoUser, tokenNotFound:
		return http.StatusNotFound
	case errLastAdministrator, errNameTaken:
		return http.StatusConflict
	case ErrBusy:
		return http.StatusServiceUnavailable
	}
	return http.StatusUnprocessableEntity
}
