//! The signatures of the operators and functions that the interpreter has.

pub(super) const SIGNATURES: &str = "\
!_(bool): bool
_&&_(bool, bool): bool
_||_(bool, bool): bool
@not_strictly_false(bool): bool
_?_:_(bool, A, A): A
_==_(A, A): bool
_!=_(A, A): bool
_<_(number, number): bool
_<_(O, O): bool
_<=_(number, number): bool
_<=_(O, O): bool
_>_(number, number): bool
_>_(O, O): bool
_>=_(number, number): bool
_>=_(O, O): bool
@in(A, list<A>): bool
@in(A, map<A,B>): bool
-_(int): int
-_(double): double
_+_(S, S): S
_+_(string, string): string
_+_(bytes, bytes): bytes
_+_(list<A>, list<A>): list<A>
_+_(timestamp, duration): timestamp
_+_(duration, timestamp): timestamp
_-_(S, S): S
_-_(timestamp, duration): timestamp
_-_(timestamp, timestamp): duration
_*_(N, N): N
_/_(N, N): N
_%_(int, int): int
_%_(uint, uint): uint
_[_](list<A>, number): A
_[_](map<A,B>, A): B
_[_](optional<list<A>>, number): optional<A>
_[_](optional<map<A,B>>, A): optional<B>
_[?_](list<A>, number): optional<A>
_[?_](map<A,B>, A): optional<B>
_[?_](optional<list<A>>, number): optional<A>
_[?_](optional<map<A,B>>, A): optional<B>
bool(bool|string): bool
bytes(bytes|string): bytes
double(number): double
duration(duration): duration
dyn(A): dyn
int(number|string|timestamp): int
string(O): string
timestamp(timestamp|int): timestamp
type(A): type
uint(number|string): uint
size(string|bytes|list<A>|map<A,B>): int
size(.string|bytes|list<A>|map<A,B>): int
getFullYear(.timestamp): int
getFullYear(.timestamp, string): int
getMonth(.timestamp): int
getMonth(.timestamp, string): int
getDayOfYear(.timestamp): int
getDayOfYear(.timestamp, string): int
getDayOfMonth(.timestamp): int
getDayOfMonth(.timestamp, string): int
getDate(.timestamp): int
getDate(.timestamp, string): int
getDayOfWeek(.timestamp): int
getDayOfWeek(.timestamp, string): int
getHours(.timestamp|duration): int
getHours(.timestamp, string): int
getMinutes(.timestamp|duration): int
getMinutes(.timestamp, string): int
getSeconds(.timestamp|duration): int
getSeconds(.timestamp, string): int
getMilliseconds(.timestamp|duration): int
getMilliseconds(.timestamp, string): int
optional.none(): optional<nothing>
optional.of(A): optional<A>
optional.ofNonZeroValue(A): optional<A>
hasValue(.optional<A>): bool
value(.optional<A>): A
or(.optional<A>, optional<A>): optional<A>
orValue(.optional<A>, A): A
contains(.string, string): bool
startsWith(.string, string): bool
endsWith(.string, string): bool
charAt(.string, int): string
indexOf(.string, string): int
indexOf(.string, string, int): int
lastIndexOf(.string, string): int
lastIndexOf(.string, string, int): int
join(.list<string>): string
join(.list<string>, string): string
lowerAscii(.string): string
upperAscii(.string): string
trim(.string): string
replace(.string, string, string): string
replace(.string, string, string, int): string
split(.string, string): list<string>
split(.string, string, int): list<string>
substring(.string, int): string
substring(.string, int, int): string
format(.string, list<A>): string
strings.quote(string): string
reverse(.string): string
reverse(.list<A>): list<A>
slice(.list<A>, int, int): list<A>
flatten(.list<list<A>>): list<A>
flatten(.list<O>): list<O>
flatten(.list<A>, int): list<dyn>
distinct(.list<A>): list<A>
sort(.list<O>): list<O>
@sortByAssociatedKeys(.list<A>, list<O>): list<A>
cel.@mapInsert(map<A,B>, A, B): map<A,B>
cel.@mapInsert(map<A,B>, map<A,B>): map<A,B>
sets.contains(list<A>, list<A>): bool
sets.equivalent(list<A>, list<A>): bool
sets.intersects(list<A>, list<A>): bool
lists.range(int): list<int>
base64.encode(bytes): string
base64.decode(string): bytes
math.@max(N): N
math.@max(list<N>): N
math.@max(number, number): number
math.@min(N): N
math.@min(list<N>): N
math.@min(number, number): number
math.ceil(double): double
math.floor(double): double
math.round(double): double
math.trunc(double): double
math.isInf(double): bool
math.isNaN(double): bool
math.isFinite(double): bool
math.abs(N): N
math.sign(N): N
math.sqrt(number): double
math.bitAnd(int, int): int
math.bitAnd(uint, uint): uint
math.bitOr(int, int): int
math.bitOr(uint, uint): uint
math.bitXor(int, int): int
math.bitXor(uint, uint): uint
math.bitNot(int): int
math.bitNot(uint): uint
math.bitShiftLeft(int, int): int
math.bitShiftLeft(uint, int): uint
math.bitShiftRight(int, int): int
math.bitShiftRight(uint, int): uint";
