// The types of the module that the node generates: see reservationFields in handler.go.
export const columns: { name: string; heading: string; kind: string; file_only?: boolean }[];
