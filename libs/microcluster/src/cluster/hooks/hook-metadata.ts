/** The metadata key of a method whose hook has the option `library`. Its value is that hook's name. */
export const LIBRARY_HOOK_METADATA = Symbol.for('@microcluster/nest:library-hook');
