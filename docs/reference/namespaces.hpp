/// Leases on Redis and Valkey. Start with Client and LeaseGuard.
namespace redlease {}

/// @defgroup leases Clients, guards and leases
/// @defgroup data Protecting your data
/// @defgroup jobs Jobs and leaders
/// @defgroup loops Event loops
/// @defgroup observers Logs and metrics
/// @defgroup basics Errors and basic types
/// @defgroup tests For your tests
