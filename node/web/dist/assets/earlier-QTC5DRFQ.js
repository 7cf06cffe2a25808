import{a,b,c}from"./chunk-JKK7BLG7.js";import"./chunk-6TALGM76.js";import"./chunk-6ED66GHK.js";import"./chunk-ER2MRBEL.js";export{c as CatchUpControls,b as Earlier,a as Missed};
