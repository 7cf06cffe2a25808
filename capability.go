package rotunda

import "slices"

// Capability describes what a node's version can do. Each value includes all lower ones. Nodes announce their value.
//
// The values are on the wire, so they must never change. Raise CapabilityCurrent when a node starts to write or send something that
// a supported older node would lose or mishandle, and use that behaviour only when every live core node has the new value.
type Capability int

const (
	// CapabilityMin is the capability of ReleaseMin. Gossip refuses a peer that has less.
	CapabilityMin Capability = 16
	// CapabilityCurrent is the capability of this version.
	CapabilityCurrent Capability = 17

	// CapabilityForget nodes know room.EventForgotten. An older node would write the name back into the summary of the room.
	CapabilityForget Capability = 17
	// CapabilitySeriesBans nodes know room.EventSeries.Bans. An older node would admit the users whom a series has banned.
	CapabilitySeriesBans Capability = 17
	// CapabilityTranslation nodes know translated captions and caption problems. An older node would drop their settings, and its
	// caption streams would stall at the first translation.
	CapabilityTranslation Capability = 17
	// CapabilityDeviceCaptions nodes know room.Captions.Devices, and limit the text that a speaker's device posts.
	CapabilityDeviceCaptions Capability = 17
	// CapabilityShows nodes know teams and the rooms of shows. An older node would drop both when it compacts the log.
	CapabilityShows Capability = 17
	// CapabilityFeedRedirect nodes know people.Profile.PodcastRedirect. An older node would drop it when it edits the profile.
	CapabilityFeedRedirect Capability = 17
	// CapabilityExtendConsent nodes keep the time of a consent that is extended. An older node would hide the audio from before the extension.
	CapabilityExtendConsent Capability = 17
)

// LackedBy reports whether a live member has less than c.
func (c Capability) LackedBy(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.State.Up() && m.Capability < c })
}

// ReleaseMin is the oldest release from which a rolling upgrade is supported.
const ReleaseMin = "0.9.0"
