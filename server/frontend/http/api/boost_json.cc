// Compiles Boost.JSON, so that the programs need no further shared library.
#include <boost/json/src.hpp>
