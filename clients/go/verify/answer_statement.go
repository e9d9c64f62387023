package verify

import "encoding/binary"

const answerStatementBytes = 161

// An answerStatement says that exactly certain leaves of a range match a question.
type answerStatement [answerStatementBytes]byte

func (s *answerStatement) ledgerID() Hash { return Hash(s[1:]) }
func (s *answerStatement) size() uint64   { return binary.BigEndian.Uint64(s[33:]) }
func (s *answerStatement) root() Hash     { return Hash(s[41:]) }
func (s *answerStatement) question() Hash { return Hash(s[73:]) }
func (s *answerStatement) from() uint64   { return binary.BigEndian.Uint64(s[105:]) }
func (s *answerStatement) until() uint64  { return binary.BigEndian.Uint64(s[113:]) }
func (s *answerStatement) count() uint64  { return binary.BigEndian.Uint64(s[121:]) }
func (s *answerStatement) leaves() Hash   { return Hash(s[129:]) }

func parseAnswerStatement(data []byte) (*answerStatement, error) {
	switch {
	case len(data) > 0 && data[0] > 1:
		return nil, undecidable("a page's statement has the later version %d", data[0])
	case len(data) != answerStatementBytes || data[0] != 1:
		return nil, malformed("a page's statement is not %d bytes of version 1", answerStatementBytes)
	}
	return (*answerStatement)(data), nil
}

// signingInput returns what a member signs with its admission key.
func (s *answerStatement) signingInput(origin string) []byte {
	return append([]byte("muniment/v1/answer\x00"+origin+"\n"), s[:]...)
}
