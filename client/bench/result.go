package bench

import "time"

// Result is what a load measured. Scripts read its JSON. Pointers are nil if nothing was measured. Losses, duplicates and the
// like cover the time in which everybody listened, from each listener's first packet on.
type Result struct {
	Listeners int               `json:"listeners"` // who joined
	Wanted    int               `json:"wanted"`
	Failed    map[string]int    `json:"failed,omitempty"` // by stage: feed, answer, ice, dtls, no_audio; too_late, cancelled
	Errors    map[string]string `json:"errors,omitempty"` // an example for each
	Deferred  int               `json:"deferred"`         // answers that asked to come again later
	Gone      int               `json:"gone"`             // joined, and gone before the end
	Silent    int               `json:"silent"`           // received nothing in the last two seconds, while others did

	Nodes        map[string]int `json:"nodes"`             // listeners at the end, by the origin of their node
	Waited       int            `json:"waited"`            // got a position in line
	StillWaiting int            `json:"still_waiting"`     // were in line when the time for joins ended, and count as failed
	Waits        *Percentiles   `json:"wait_ms,omitempty"` // time in line of those who then joined

	Start          *Percentiles `json:"start_ms,omitempty"`     // with Config.Wait: from the room's start to the first speech
	StartMissed    int          `json:"start_missed,omitempty"` // listeners who received no speech within startMax
	Joins          *Percentiles `json:"join_ms"`                // from the request to the first audio packet, without the time in line
	JoinSeconds    float64      `json:"join_seconds"`           // until all had joined
	JoinsPerSecond float64      `json:"joins_per_second"`       // over that time
	LostJoining    int64        `json:"lost_joining"`           // by earlier listeners, while others joined

	Began       time.Time    `json:"began"`   // when all had joined
	Seconds     float64      `json:"seconds"` // in which everybody listened
	Packets     uint64       `json:"packets"`
	Lost        int64        `json:"lost"`
	Duplicates  int64        `json:"duplicates"`
	Reordered   int64        `json:"reordered"`
	Checked     uint64       `json:"checked"` // decrypted and valid Opus
	Bad         uint64       `json:"bad"`     // not authentic, not Opus, or of an unannounced stream
	PacketBytes float64      `json:"packet_bytes"`
	PacketMs    float64      `json:"packet_ms"` // audio in a packet
	Ages        *Percentiles `json:"age_ms"`    // age of the sound on arrival
	AgesBy      string       `json:"age_by,omitempty"`
	Said        int64        `json:"said,omitempty"`              // packets that the speakers of the load's own rooms sent
	Delays      *Percentiles `json:"delay_ms,omitempty"`          // from a speaker's socket to a listener's, of packets that were passed on as they were
	PassedOn    *float64     `json:"passed_on_percent,omitempty"` // of the packets that were looked at
	Spread      *Percentiles `json:"spread_ms"`                   // how much later a packet arrived than at the earliest listener

	FeedBytes    *float64     `json:"feed_bytes_per_second"` // of one listener's event feed
	FeedsCut     int          `json:"feeds_cut"`             // ended by the server
	Came         int          `json:"came"`                  // joined in place of somebody who left
	CameNot      int          `json:"came_not"`              // failed to
	Hands        *Percentiles `json:"hands_ms"`              // until the answer, for hands raised at once
	HandsRefused int          `json:"hands_refused"`
	HandsError   string       `json:"hands_error,omitempty"` // an example

	Moved          int    `json:"moved"`                 // sessions that left a draining node
	MovedNot       int    `json:"moved_not"`             // attempts that failed
	MovesError     string `json:"moves_error,omitempty"` // an example
	Reports        int    `json:"reports"`               // playback reports that were accepted
	ReportsRefused int    `json:"reports_refused"`
	ReportsError   string `json:"reports_error,omitempty"` // an example

	// The results for each packet, listener and join are omitted if other nodes served listeners too.
	ServerPerPacket   *float64 `json:"server_us_per_packet"`
	ServerPerListener *float64 `json:"server_kib_per_listener"`
	ServerGoroutines  *float64 `json:"server_goroutines_per_listener"`
	ServerPerJoin     *float64 `json:"server_ms_per_join"`
	ServerCorePercent *float64 `json:"server_core_percent"` // of one core, while everybody listened
	LoadPerPacket     *float64 `json:"load_us_per_packet"`  // of this process

	// The plain loop sends the same packets and does nothing else, at the same pace and time.
	RawPerPacket *float64 `json:"raw_us_per_packet"`
	Ratio        *float64 `json:"ratio_to_raw"` // the server's processor time for a packet divided by the loop's, in the same seconds

	Growth  *Growth  `json:"growth,omitempty"`
	Samples []Sample `json:"samples,omitempty"`

	Hostile map[Attack]*Assault `json:"hostile,omitempty"`
}

// The sources of ages.
const (
	bySenderReports = "sender reports (RFC 3550 §6.4.1)"
	byCaptureTimes  = "abs-capture-time header extension"
)

// Growth compares the last quarter of the samples with the second. The first quarter is warm-up.
type Growth struct {
	Resident   float64 `json:"resident_percent"`
	Goroutines float64 `json:"goroutines_percent"`
	Flat       bool    `json:"flat"` // neither grew by more than growthMax percent
}

const (
	growthMax  = 5
	samplesMax = 120
	samplesMin = 8 // with fewer there is no Growth
)

// sampleEvery spreads at most samplesMax samples over a time, a second apart at least.
func sampleEvery(d time.Duration) time.Duration { return max(time.Second, d/samplesMax) }

// growth returns nil if there are too few samples.
func growth(s []Sample) *Growth {
	if len(s) < samplesMin || s[0].Resident == 0 {
		return nil
	}
	mean := func(of []Sample, v func(Sample) float64) (m float64) {
		for _, x := range of {
			m += v(x) / float64(len(of))
		}
		return m
	}
	percent := func(v func(Sample) float64) float64 {
		q := len(s) / 4
		before, after := mean(s[q:2*q], v), mean(s[len(s)-q:], v)
		if before == 0 {
			return 0
		}
		return (after - before) / before * 100
	}
	g := &Growth{
		Resident:   percent(func(x Sample) float64 { return float64(x.Resident) }),
		Goroutines: percent(func(x Sample) float64 { return float64(x.Goroutines) }),
	}
	g.Flat = g.Resident <= growthMax && g.Goroutines <= growthMax
	return g
}
