import{a,b}from"./chunk-CGW6TS5J.js";import"./chunk-E2DWLJXH.js";export{a as CatchUpBar,b as Earlier};
