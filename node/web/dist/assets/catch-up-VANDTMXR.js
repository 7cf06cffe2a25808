import{a,b}from"./chunk-FZOZHEOI.js";import"./chunk-D2IGCESY.js";import"./chunk-5TC7H426.js";import"./chunk-VR7R2AEG.js";export{a as CatchUpBar,b as Earlier};
