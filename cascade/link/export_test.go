package link

// RingMax is the number of frames that wait for a peer at most.
const RingMax = ringMax
