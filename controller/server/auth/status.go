package auth

import "net/http"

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
