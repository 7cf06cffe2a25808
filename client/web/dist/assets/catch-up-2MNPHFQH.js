import{a,b}from"./chunk-X73N5W5U.js";import"./chunk-M5OL7WW6.js";export{a as CatchUpBar,b as Earlier};
