//! The interface of a read, and the macro that implements it for each row of the table.

use super::reads::{Answer, Query};
use crate::grammar::ErrCode;
use crate::storage::Storage;

/// A read of the state, with the type of its answer.
pub trait Read: Into<Query> {
    /// What the read returns, unless it is refused.
    type Answer;

    /// Runs the read, which may be refused. The caller must ensure that `storage` has applied enough of the log.
    fn run<S: Storage>(&self, storage: &S) -> Result<Result<Self::Answer, ErrCode>, S::Error>;

    /// Takes this read's answer out of an [`Answer`]. A refusal, or the answer to another read, is returned as the error.
    fn unpack(answer: Answer) -> Result<Self::Answer, Answer>;
}

/// Turns each row `Name { arguments } -> Answer, request => expression;` into a struct that implements [`Read`], and into a variant of
/// [`Query`] and of [`Answer`]. The expressions see the arguments as references, and may use `?` for storage errors and refusals.
macro_rules! reads {
    (
        $storage:ident:
        $($(#[$doc:meta])* $read:ident { $($field:ident: $type:ty),* } -> $answer:ty, $request:expr => $body:expr;)*
    ) => {
        $(
            $(#[$doc])*
            #[allow(missing_docs, reason = "the comment of the read, or the header of the table, describes its arguments")]
            #[derive(Clone, Debug)]
            pub struct $read {
                $(pub $field: $type,)*
            }

            impl Read for $read {
                type Answer = $answer;

                fn run<S: Storage>(&self, $storage: &S) -> Result<Result<$answer, ErrCode>, S::Error> {
                    let Self { $($field),* } = self;
                    let run = || -> $crate::core::context::OrRefused<$answer, S> {
                        let answer = $body;
                        Ok(answer)
                    };
                    $crate::core::context::catch_refusal(run())
                }

                fn unpack(answer: Answer) -> Result<$answer, Answer> {
                    if let Answer::$read(answer) = answer { Ok(answer) } else { Err(answer) }
                }
            }

            impl From<$read> for Query {
                fn from(read: $read) -> Self {
                    Self::$read(read)
                }
            }
        )*

        /// Any [`Read`], on its way to the state.
        #[derive(Clone, Debug)]
        pub enum Query {
            $($(#[$doc])* $read($read),)*
        }

        /// The answer to the [`Query`] of the same name, on its way back.
        #[expect(missing_docs, reason = "each read describes its answer")]
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum Answer {
            $($read($answer),)*
            /// The query is refused with this code, for example because its room or ticket does not exist.
            Refused(ErrCode),
        }

        impl Query {
            /// Returns the name of the request that causes this query, for the operator's log.
            #[expect(unused_variables, reason = "few names depend on the arguments")]
            pub fn name(&self) -> &'static str {
                match self { $(Self::$read($read { $($field),* }) => $request,)* }
            }
        }

        /// Answers a query from `storage`, as [`Read::run`] does.
        pub fn answer<S: Storage>(storage: &S, query: &Query) -> Result<Answer, S::Error> {
            Ok(match query {
                $(Query::$read(read) => read.run(storage)?.map_or_else(Answer::Refused, Answer::$read),)*
            })
        }
    };
}

pub(super) use reads;
