import{wa as r,xa as o}from"./chunk-N22HO5NP.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
