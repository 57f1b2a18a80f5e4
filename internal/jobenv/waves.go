package jobenv

// Waves is the environment variable with a WaveQuestions as JSON. It is set for the run that plans
// a job with a rollout.
const Waves = "VOLANT_WAVES"

// WaveQuestions is what the waves of a rollout need to know of its inventory.
type WaveQuestions struct {
	Patterns []string `json:"patterns,omitempty"`
	By       string   `json:"by,omitempty"` // names the failure domains
}
