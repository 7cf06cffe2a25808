import{ja as r,ka as o}from"./chunk-3J4M5RXP.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
