package room

import (
	"cmp"
	"slices"

	"rotunda"
)

// OwnerSettings is the settings of a recurring room without the changes that co-hosts, substitute hosts and room tokens have made.
// Their changes apply to one occurrence only, because later ones are published under the owner's name.
// The invitation link and the caption URL are exceptions; see inheritLink.
// A State never modifies its OwnerSettings in place.
type OwnerSettings struct {
	Details        Details        `json:"details"`
	Admission      Admission      `json:"admission,omitzero"`
	Captions       Captions       `json:"captions,omitzero"`
	Interpretation Interpretation `json:"interpretation,omitzero"`
}

// confined reports whether the actor's changes must stay in this occurrence.
func (d *draft) confined() bool {
	return d.Series.Active() && (d.actor.Confined || d.Temporary(d.actor.User))
}

// ownerSettings returns the settings that the next occurrence inherits.
func (s *State) ownerSettings() OwnerSettings {
	if s.Series.Owner != nil {
		return *s.Series.Owner
	}
	own := OwnerSettings{s.Details, s.Admission, inheritable(s.Captions), inheritable(s.Interpretation)}
	own.Details.Title = s.ownTitle()
	return own
}

// trackOwnerSettings updates the owner's settings before a change is applied. Events contain all settings, so merge must copy only
// the fields that change. Changes by the system count as the owner's, unless they are confined to this occurrence.
func (s *State) trackOwnerSettings(by rotunda.UserID, confined bool, merge func(*OwnerSettings)) {
	if !s.Series.Active() {
		return
	}
	own := s.ownerSettings()
	switch {
	case by != "" && !s.ownsSeries(by), confined: // keep the settings from before the change
	case s.Series.Owner == nil:
		return
	default:
		merge(&own)
	}
	s.Series.Owner = &own
}

func (o *OwnerSettings) mergeDetails(was, now Details) {
	d, askers := &o.Details, o.Details.Askers
	mergeChanges(d, was, now)
	if was.Mode != now.Mode || was.Policy != now.Policy { // they depend on each other
		d.Mode, d.Policy = now.Mode, now.Policy
	}
	d.Askers = mergeUsers(askers, was.Askers, now.Askers, AskersMax)
}

func (o *OwnerSettings) mergeAdmission(was, now Admission, owner rotunda.UserID) {
	a, members := &o.Admission, o.Admission.Members
	mergeChanges(a, was, now)
	a.Members = mergeUsers(members, was.Members, now.Members, MembersMax)
	if a.Unlisted {
		a.Creator = cmp.Or(a.Creator, owner) // Create stores an admission only if it has a creator
	}
}

// mergeUsers returns own with the additions and removals that lead from was to now, sorted and with at most limit users.
func mergeUsers(own, was, now []rotunda.UserID, limit int) (merged []rotunda.UserID) {
	for _, u := range own {
		if slices.Contains(now, u) || !slices.Contains(was, u) {
			merged = append(merged, u)
		}
	}
	for _, u := range now {
		if !slices.Contains(was, u) && !slices.Contains(merged, u) && len(merged) < limit {
			merged = append(merged, u)
		}
	}
	slices.Sort(merged)
	return merged
}
