// TypeDoc for the scripts outside this folder, which cannot import it by name.
export * from 'typedoc';
