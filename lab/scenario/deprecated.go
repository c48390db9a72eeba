package scenario

// LastBlock is the former name of [LineBlock]. Its lines now stand before the instances, not at the end of the file.
//
// Deprecated: Use [LineBlock].
const LastBlock = LineBlock
