package rotunda

// Capability describes what a node's version can do. Each value includes all lower ones. Nodes announce their value, and
// use a behaviour only when every live node has its capability.
//
// The values are on the wire, so they must never change. Add one whenever a node starts to write or send something that
// an older node would lose or mishandle, and raise CapabilityCurrent.
type Capability int

// The capabilities. Release 0.1.0 has none, 0.2.0 has 1 and 0.3.0 has 8.
const (
	CapabilityCompactedLogs    Capability = 1  // reads log segments of format 2, and announces its log
	CapabilityPrivateRooms     Capability = 2  // checks access to private rooms
	CapabilityAttendance       Capability = 3  // keeps attendance
	CapabilityUniqueWebhookIDs Capability = 4  // keeps webhook IDs unique after a restore
	CapabilityRecurringRooms   Capability = 5  // keeps a room's schedule, and creates its next occurrence
	CapabilityBots             Capability = 6  // shows which bots receive separate voices
	CapabilityCaptions         Capability = 7  // carries captions, and shows that the recognizer is on
	CapabilityInterpretation   Capability = 8  // mixes and relays interpretation channels
	CapabilityProfileRows      Capability = 9  // reads profiles from rows, paged snapshots, and edits that omit unchanged texts
	CapabilityArchive          Capability = 10 // reads older ended rooms, reports and sign-outs from rows, and transcripts from recordings
	CapabilityEdges            Capability = 11 // serves edges, limits what they may do, and refuses revoked nodes
	CapabilityQuestions        Capability = 12 // serves written questions and polls, and enforces policy.participation
	CapabilityQuality          Capability = 13 // applies policy.quality

	// CapabilityCurrent is the capability of this version.
	CapabilityCurrent = CapabilityQuality
)
