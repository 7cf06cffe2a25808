import{b as a,c as b}from"./chunk-WISMZLKT.js";import"./chunk-3GP4T73X.js";import"./chunk-3UWEMN6X.js";import"./chunk-LFR6UWPA.js";export{a as CatchUpBar,b as Earlier};
