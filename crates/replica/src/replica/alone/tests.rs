//! When a replica keeps, offers and pages alone.
