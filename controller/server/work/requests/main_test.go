package requests_test

import (
	"testing"

	"volant/internal/testkit/worktest"
)

var must = worktest.Must

func TestMain(m *testing.M) { worktest.Main(m) }
