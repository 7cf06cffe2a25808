package room

import (
	"cmp"

	"rotunda"
)

// Owner returns the profile that the room belongs to: its show, or else its appointed host. A show also owns the room's series and recording.
// A person who passes on the role of host keeps theirs.
func (s *State) Owner() rotunda.UserID { return cmp.Or(s.Show, s.AppointedHost()) }

// ActsFor reports whether the actor has the rights of an owner, who is a person or a show. A token that is limited to a role below host
// does not grant them.
func (a Actor) ActsFor(owner rotunda.UserID) bool {
	return owner != "" && (a.User == owner || a.Show == owner) && (a.Role == rotunda.NoRole || a.Role == rotunda.Host)
}

func (s *State) namedOwner() (rotunda.UserID, string) {
	if s.Show != "" {
		return s.Show, s.ShowName
	}
	return s.Owner(), s.called(s.Owner(), "")
}

// RecordingOwner returns the room's show, or else the user who was host when the recording first started, and their name at that time. If
// nothing was recorded yet, or the room was compacted by a version that did not store the owner, it returns the room's owner.
func (s *State) RecordingOwner() (rotunda.UserID, string) {
	if s.Show != "" || s.Recording.Owner == "" || s.Phase == Scheduled {
		return s.namedOwner()
	}
	return s.Recording.Owner, s.Recording.OwnerName
}

// ShowOrHost returns the profile whose page lists the room, and whose followers are notified of it.
func (v Summary) ShowOrHost() rotunda.UserID { return cmp.Or(v.Show, v.Host) }

// Credited returns the user under whose name lists and link previews show the room. That is its show, or the owner of its replay if
// other users can play it, and otherwise its host.
func (v Summary) Credited() (rotunda.UserID, string) {
	if v.Show != "" {
		return v.Show, v.ShowName
	}
	if v.RecordingOwner == "" || v.RecordingPrivate {
		return v.Host, v.HostName
	}
	return v.RecordingOwner, v.RecordingOwnerName
}

// Responsible returns the user who answers for what the room shows, and their name. After the end, that is the owner of its recording.
func (s *State) Responsible() (rotunda.UserID, string) {
	if s.Phase == Ended {
		return s.RecordingOwner()
	}
	return s.namedOwner()
}

// OwnsRecording reports whether the actor may edit, publish and delete the recording, and play it while it is private.
// The user's current role in the room does not matter.
func (s *State) OwnsRecording(a Actor) bool {
	owner, _ := s.RecordingOwner()
	return a.ActsFor(owner)
}

// Publisher returns the user whose podcast feed lists the recording, or "" if the recording is not public.
func (s *State) Publisher() rotunda.UserID {
	if s.Recording.Edit.Access != AccessPublic {
		return ""
	}
	owner, _ := s.RecordingOwner()
	return cmp.Or(s.Show, s.Recording.PublishedBy, owner)
}

// withholdRecording makes a recording private just before its room ends, unless its owner has published it or the link is
// known only to the intended audience. That is not so if the room is locked, or if it has been listed and the owner has not
// chosen AccessLink.
//
// The change is an ordinary edit event, so that the recordings of rooms that
// ended earlier keep their access.
func (d *draft) withholdRecording() {
	edit := d.Recording.Edit
	exposed := d.Locked() || (d.Visibility() == Public || d.Admission.WasPublic) && !edit.Shared
	if !exposed || d.Phase != Live || d.Recording.Since.IsZero() || edit.Access != AccessLink {
		return
	}
	edit.Access, edit.Shared = AccessPrivate, false
	d.emitAsNode(EventRecordEdited{Edit: edit})
}
