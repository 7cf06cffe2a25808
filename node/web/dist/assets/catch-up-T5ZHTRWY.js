import{a,b}from"./chunk-MM7XEK5Y.js";import"./chunk-W5YQQQL4.js";export{a as CatchUpBar,b as Earlier};
