import{a,b,c}from"./chunk-KSOYFZ6J.js";import"./chunk-ELN4ADOZ.js";import"./chunk-B5SDXCHD.js";import"./chunk-W4RPDIE5.js";export{c as CatchUpControls,b as Earlier,a as Missed};
